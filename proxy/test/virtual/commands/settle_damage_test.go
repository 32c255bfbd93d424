package commands

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/exports"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testseed"
	"rabbitonce/proxy/test/kit/world"
)

// followSteps does what each command prints, from a listing on, and answers yes. Only if a command refuses a list does it
// change to a sound export. It returns the results of all commands.
func (s *shop) followSteps(listed world.Result, export exports.Export) []world.Result {
	s.t.Helper()
	results := []world.Result{listed}
	s.save(export(s.savedOf(listed)))
	line := s.suggestion(listed, "Then:")

	for range 50 {
		result := s.answer("y", s.withAnswerFile(line))
		results = append(results, result)
		printed := result.Stdout + result.Stderr

		switch {
		case result.Code == 2 || strings.Contains(printed, "export their column as text"):
			export = exports.Psql
			s.save(export(s.savedOf(listed)))
		case strings.Contains(printed, askAgain):
			listed = s.follow(result, askAgain)
			results = append(results, listed)
			s.save(export(s.savedOf(listed)))
			line = s.suggestion(listed, "Then:")
		case strings.Contains(printed, "Settle those first:"):
			line = s.suggestion(result, "Settle those first:")
		case strings.Contains(printed, "To retry them:"):
			line = s.suggestion(result, "To retry them:")
		default:
			return results
		}
	}

	s.t.Fatalf("the steps do not end:\n%s", s.masked())
	return nil
}

func TestNoDamagedListBooksAnOrderTwiceOrLosesOne(t *testing.T) {
	for _, c := range exports.Known() {
		t.Run(c.Name, func(t *testing.T) {
			withShop(t, func(s *shop) {
				s.leaveUnknown(c.Numbers, c.Saved...)
				s.followSteps(s.run(listValues), c.Export)
				s.wantRows(c.Numbers...)
				s.wantWaiting()
			})
		})
	}
}

func TestNoMutilationOfAResultBooksAnOrderTwiceOrLosesOne(t *testing.T) {
	for n := range 60 {
		t.Run(fmt.Sprint(n), func(t *testing.T) {
			c := exports.Random(testseed.Rand(t))
			withShop(t, func(s *shop) {
				s.leaveUnknown(c.Numbers, c.Saved...)
				s.followSteps(s.run(listValues), c.Export)
				s.wantRows(c.Numbers...)

				for _, dead := range s.Broker.Messages(world.DeadLetterQueue) { // only a near match stays
					s.Want(dead.ID+" was saved", slices.Contains(c.Saved, strings.TrimPrefix(dead.ID, "m/")), true)
				}
				if s.t.Failed() {
					s.t.Log(s.masked())
				}
			})
		})
	}
}

func TestASoundListTakesTwoQueries(t *testing.T) {
	record(t, "dead_letters_sound_list", shopOptions, func(term *terminal) {
		s := newShop(term)
		s.leaveUnknown([]string{"K-1", "K-2", "K-3"}, "K-1")

		var codes []int
		for _, result := range s.followSteps(s.run(listValues), exports.Psql) {
			codes = append(codes, result.Code)
		}
		s.Want("the exit codes of list, done, list and retry", codes, []int{0, 0, 0, 0})
		s.wantRows("K-1", "K-2", "K-3")
	})
}

func TestADamagedValueIsShownAndMarksNothing(t *testing.T) {
	withShop(t, func(s *shop) {
		s.leaveUnknown([]string{"999", "1001"}, "999", "1001")
		s.save("\"999\"\n\"1,001\"\n")

		refused := s.settle(s.run(listValues))
		s.Want("the exit code", refused.Code, 1)
		s.WantText("the refusal", refused.Stderr, "“1,001”", "export their column as text")
		s.wantWaiting("m/999", "m/1001")
	})
}

func TestLaterQueriesOmitWhatEveryEarlierOneHasFound(t *testing.T) {
	withShop(t, func(s *shop) {
		s.leaveUnknown([]string{"a-1", "b-2", "C-3", "D-4", "E-5"}, "a-1", "b-2", "C-3", "D-4")
		s.Want("the exit code of forget", s.run("forget orders m/C-3 --yes").Code, 0) // done refuses it
		firstInUpperCase := func(rows []string) string { return strings.ToUpper(exports.Psql(rows[:min(len(rows), 1)])) }

		var asked []string
		for _, result := range s.followSteps(s.run(strings.Replace(listValues, "--values", "--sql", 1)), firstInUpperCase)[1:] {
			if strings.HasPrefix(result.Stdout, "'") {
				asked = append(asked, strings.TrimSpace(result.Stdout))
			}
		}

		s.Want("the later queries", asked, []string{"'b-2','C-3','D-4','E-5'", "'C-3','D-4','E-5'", "'D-4','E-5'", "'E-5'"})
		s.wantRows("a-1", "b-2", "C-3", "D-4", "E-5")
		s.wantWaiting("m/a-1", "m/b-2", "m/C-3")
	})
}

func TestTheRetryShowsTheResultAndAlwaysAsks(t *testing.T) {
	withShop(t, func(s *shop) {
		s.leaveUnknown([]string{"K-1", "K-2", "K-3"}, "K-1", "K-2")
		s.save("K-1\n")
		retry := s.withAnswerFile(s.suggestion(s.follow(s.settle(s.run(listValues)), askAgain), "Then:"))

		for answer, shown := range map[string]string{"": "The result is empty", "ERROR: no such table\n": "  ERROR: no such table\n"} {
			s.save(answer)
			s.WantText("the question", s.run(retry).Stderr, shown, "A failed query", "[y/N]", "nothing was changed")
		}

		s.save("K-2\n")
		s.WantText("with --yes", s.run(retry+" --yes").Stderr, "the query has found more")
		s.wantRows("K-1", "K-2")
	})
}

func TestAnExportOfAllOrdersAsksWithItsCounts(t *testing.T) {
	withShop(t, func(s *shop) {
		s.leaveUnknown([]string{"K-1", "k-2", "K-3"}, "K-1", "k-2")
		s.save("K-0\nK-1\nK-2\nK-9\n")
		retry := s.withAnswerFile("dead-letters retry orders --until 1m --by json:/orderId --except saved-all.txt")

		s.WantText("the question", s.run(retry).Stderr, "The list has 4 values", "found: 2, missing: 1", "(similar-value)", "[y/N]")
		s.wantRows("K-1", "k-2")

		must.Omit(s.t, s.run(retry+" --yes").Stderr, "[y/N]")
		s.wantRows("K-1", "k-2", "K-3")
	})
}

func TestAFailedUndoLeadsToOneThatWorks(t *testing.T) {
	const doneAll = "dead-letters done orders --all --yes"
	plainImport := func(s *shop, done world.Result) string {
		line, _, _ := strings.Cut(s.suggestion(done, "To undo:"), " --undo-done")
		return line
	}

	for name, failedUndo := range map[string]func(*shop, world.Result) string{
		"a plain import": plainImport,
		"an hour off": func(s *shop, done world.Result) string {
			return strings.ReplaceAll(s.suggestion(done, "To undo:"), "2000-01-01T00:", "2000-01-01T01:")
		},
		"after a repeated done": func(s *shop, done world.Result) string {
			s.SetStoreDown(true) // so that the import cannot tell
			s.run(plainImport(s, done))
			s.SetStoreDown(false)
			s.WantText("the list", s.run("dead-letters list orders").Stdout, "m/K-1 (succeeded since, without a recorded status)")
			s.wait(time.Minute)
			return s.suggestion(s.run(doneAll), "To undo:")
		},
	} {
		t.Run(name, func(t *testing.T) {
			withShop(t, func(s *shop) {
				numbers := []string{"K-1", "K-2", "K-3", "K-4", "K-5"}
				s.leaveUnknown(numbers, "K-2")

				failed := s.run(failedUndo(s, s.run(doneAll)))
				s.Want("the exit code", failed.Code, 1)
				s.WantText("the failure", failed.Stderr, "m/K-1  done at 2000-01-01T00:02:", "m/K-5  done at", "not imported: 5 ")
				s.wantWaiting() // so no list calls them succeeded, and no retry is skipped
				s.WantText("inspect", s.run("inspect orders m/K-1").Stdout, "done, without a recorded status")

				undone := s.follow(failed, "To undo a wrong done:")
				s.Want("the exit code of the printed undo", undone.Code, 0)

				byQuery := s.suggestion(s.follow(undone, "about them again:"), "such as json:/orderId:")
				s.followSteps(s.run(strings.Replace(byQuery, "PLACE", "json:/orderId", 1)), exports.Psql)
				s.wantRows(numbers...)
				s.wantWaiting()
			})
		})
	}
}

func TestAnImportSaysIfTheStoreCannotTellWhatIsDone(t *testing.T) {
	withShop(t, func(s *shop) {
		s.leaveUnknown([]string{"K-1"})
		undo := s.suggestion(s.run("dead-letters discard orders --all --yes"), "To undo:")

		s.SetStoreDown(true)
		failed := s.run(undo)
		s.Want("the exit code", failed.Code, 1)
		s.WantText("the failure", failed.Stdout+failed.Stderr, "imported: 1", "Run the import again")

		s.SetStoreDown(false)
		s.Want("the exit code of the second run", s.run(undo).Code, 0)
		s.wantWaiting("m/K-1")
	})
}

func TestAnImportAcceptsASuccessThatTheServiceHasAnswered(t *testing.T) {
	withShop(t, func(s *shop) {
		s.leaveUnknown([]string{"K-1"})
		export := s.run("dead-letters export orders").Stdout
		s.run("dead-letters retry orders --id m/K-1")
		s.wantRows("K-1")

		s.Want("the exit code", s.answer(strings.TrimSpace(export), "dead-letters import orders -").Code, 0)
	})
}

func TestAChangedQueueDoesNotHideADamagedValue(t *testing.T) {
	withShop(t, func(s *shop) {
		numbers := []string{"4000000000000009", "4000000000000010", "4000000000000011", "4000000000000025"}
		s.leaveUnknown(numbers, numbers[0], numbers[2], numbers[3])

		listed := s.run(listValues)
		s.save("4000000000000000\n4000000000000010\n4000000000000020\n")
		s.run("dead-letters done orders --yes --id m/" + numbers[3])

		refused := s.settle(listed)
		s.WantText("the refusal", refused.Stderr, "nothing was changed")

		s.followSteps(s.follow(refused, "Ask again:"), exports.Psql)

		s.wantRows(numbers...)
		s.wantWaiting()
	})
}

func TestEachRoundListsTheValuesInTheFirstOnesForm(t *testing.T) {
	for option, want := range map[string]string{"--values": "K-2\nK-3\n", "--sql": "'K-2','K-3'\n"} {
		t.Run(option, func(t *testing.T) {
			withShop(t, func(s *shop) {
				s.leaveUnknown([]string{"K-1", "K-2", "K-3"}, "K-1")

				listed := s.run(strings.Replace(listValues, "--values", option, 1))
				s.save("K-1\n")
				s.Want("the values", s.follow(s.settle(listed), askAgain).Stdout, want)
			})
		})
	}
}

func TestAPlainImportNoticesAWrongDoneOfARejection(t *testing.T) {
	withShop(t, func(s *shop) {
		s.leaveUnknown([]string{"K-1"})
		s.Handle(world.Always(world.Reply{Status: 422}))
		s.run("dead-letters retry orders --id m/K-1")
		s.wait(2 * time.Minute)
		s.Handle(s.serve)

		done := s.run("dead-letters done orders --all --yes")
		plainImport, _, _ := strings.Cut(s.suggestion(done, "To undo:"), " --undo-done")

		imported := s.run(plainImport)
		s.Want("the exit code", imported.Code, 1)
		s.WantText("the remedy", imported.Stderr, "--undo-done")
	})
}
