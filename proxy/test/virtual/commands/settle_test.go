package commands

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/proxy/test/kit/exports"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/world"
)

// shop is an application that knows order numbers, and ignores message IDs.
type shop struct {
	*terminal
	folder string

	mu    sync.Mutex
	rows  []string
	saves func(number string) bool // if not nil, it answers no request, and saves only these orders
}

// The brake would hold back most of a hundred unknown outcomes.
var shopOptions = world.Options{Environ: []string{world.SharedStore, "FORWARD_BRAKE_AFTER=0"}}

func newShop(term *terminal) *shop {
	s := &shop{terminal: term, folder: term.tempDir()}
	term.Handle(s.serve)
	term.start("first")
	return s
}

func withShop(t *testing.T, story func(*shop)) {
	t.Helper()
	world.Run(t, shopOptions, func(t *testing.T, w *world.World) { story(newShop(&terminal{World: w, t: t})) })
}

func (s *shop) serve(r world.Request) world.Reply {
	var order struct{ OrderID string }
	if json.Unmarshal([]byte(r.Body), &order) != nil {
		order.OrderID = r.Body
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	if s.saves == nil || s.saves(order.OrderID) {
		s.rows = append(s.rows, order.OrderID)
	}
	return world.Reply{Drop: s.saves != nil}
}

// stopAnswering makes every outcome unknown. The shop still saves the orders with these numbers.
func (s *shop) stopAnswering(saved ...string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.saves = func(number string) bool { return slices.Contains(saved, number) }
}

func (s *shop) answerAgain() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.saves = nil
}

func orderMessage(id, number string) amqp.Publishing {
	return amqp.Publishing{MessageId: id, Body: fmt.Appendf(nil, `{"orderId":%q}`, number)}
}

// order publishes an order for each number.
func (s *shop) order(numbers ...string) {
	for _, number := range numbers {
		s.publish(orderMessage("m/"+number, number))
	}
}

func (s *shop) publish(messages ...amqp.Publishing) {
	for _, message := range messages {
		s.PublishTo(world.Queue, message)
		s.wait(3 * time.Second) // the first dead letter takes two, and the next must not overtake it
	}
}

// savedOf returns those of the listed values that the shop has.
func (s *shop) savedOf(listed world.Result) []string {
	s.mu.Lock()
	defer s.mu.Unlock()

	values := strings.FieldsFunc(listed.Stdout, func(r rune) bool { return strings.ContainsRune("\n',", r) })
	return slices.DeleteFunc(values, func(value string) bool { return !slices.Contains(s.rows, value) })
}

// query saves the result for the listed values, as psql prints it.
func (s *shop) query(listed world.Result) { s.save(exports.Psql(s.savedOf(listed))) }

func (s *shop) save(answer string) {
	must.Succeed(s.t, os.WriteFile(filepath.Join(s.folder, "saved.txt"), []byte(answer), 0o600))
}

// settle confirms the command that a listing has printed.
func (s *shop) settle(listed world.Result) world.Result {
	s.t.Helper()
	return s.answer("y", s.withAnswerFile(s.suggestion(listed, "Then:")))
}

const askAgain = "ask again for the rest:"

// retryRest follows the steps after done, with a sound query.
func (s *shop) retryRest(done world.Result) world.Result {
	s.t.Helper()
	listed := s.follow(done, askAgain)
	s.query(listed)
	return s.settle(listed)
}

func (s *shop) withAnswerFile(line string) string {
	return answerFile.ReplaceAllLiteralString(line, filepath.Join(s.folder, "saved.txt"))
}

var answerFile = regexp.MustCompile(`saved-\S+\.txt`)

func (s *shop) wantRows(numbers ...string) {
	s.t.Helper()
	s.wait(5 * time.Minute)

	s.mu.Lock()
	defer s.mu.Unlock()
	s.Want("the shop's rows", slices.Sorted(slices.Values(s.rows)), slices.Sorted(slices.Values(numbers)))
}

func (s *shop) wantWaiting(ids ...string) {
	s.t.Helper()
	var waiting []string
	for _, dead := range s.Broker.Messages(world.DeadLetterQueue) {
		waiting = append(waiting, dead.ID)
	}
	s.Want("the dead letters", slices.Sorted(slices.Values(waiting)), slices.Sorted(slices.Values(ids)))
}

const listValues = "dead-letters list orders --reason unknown-outcome --by json:/orderId --values"

func TestFourCommandsAndTwoQueriesSettleAHundredUnknownOutcomes(t *testing.T) {
	withShop(t, func(s *shop) {
		var all, saved []string
		for n := 1; n <= 100; n++ {
			all = append(all, fmt.Sprint("K-", n))
			if n%2 == 1 { // K-1, but not K-10
				saved = append(saved, all[n-1])
			}
		}

		s.stopAnswering(append(saved, "young", "meanwhile", "late")...)
		s.order(all...)
		s.wait(2 * time.Minute)
		s.order("young")

		listed := s.run(listValues)
		s.WantText("the listing", listed.Stderr, "1 dead letter(s) are younger", "these 100 values")
		s.query(listed)

		s.order("meanwhile")
		s.wait(5 * time.Minute)
		done := s.settle(listed)

		s.order("late")
		s.wait(5 * time.Minute)
		s.answerAgain()
		retried := s.retryRest(done)

		s.Want("exit codes", []int{listed.Code, done.Code, retried.Code}, []int{0, 0, 0})
		s.WantText("the results", done.Stdout+retried.Stdout, "marked as done: 50", "retried: 50")

		s.order("K-1", "K-10") // resends
		s.wantRows(append(all, "young", "meanwhile", "late")...)
		s.wantWaiting("m/young", "m/meanwhile", "m/late")
	})
}

func TestSettlingByWhatIsPrinted(t *testing.T) {
	record(t, "dead_letters_settle", shopOptions, func(term *terminal) {
		s := newShop(term)
		s.stopAnswering("K-1", "K-3", "k-4", "plain text")
		s.order("K-1", "K-10", "K-3")
		s.publish(orderMessage("another", "K-3"), orderMessage("m/K-4", "k-4"), amqp.Publishing{MessageId: "text", Body: []byte("plain text")})
		s.wait(2 * time.Minute)
		s.order("K-5")
		s.answerAgain()
		s.note("No request was answered. The shop has saved all but K-10 and K-5, and writes numbers in upper case.")

		s.run("dead-letters list orders --by json:/number --values")
		s.run("dead-letters list orders --by json:/orderId")
		s.run("dead-letters list orders --by json:/orderId --id m/K-1 --json --bodies")
		listed := s.run("dead-letters list orders --since 1h --by json:/orderId --sql")

		s.save("\ufeffK-1\r\nK-3\r\nK-4\r\n")
		done := s.settle(listed)
		s.retryRest(done)

		s.wantRows("K-1", "K-10", "K-3", "K-3", "k-4", "plain text")
		s.wantWaiting("m/K-3", "another", "m/K-4", "text", "m/K-5")
	})
}

func TestAWrongDoneIsUndoneByThePrintedStep(t *testing.T) {
	withShop(t, func(s *shop) {
		s.stopAnswering("saved", "resent")
		s.order("saved", "lost", "resent")
		s.wait(2 * time.Minute)
		s.answerAgain()

		earlier := s.Record("m/resent")
		s.RecordSuccess("m/resent", dedup.Success{Fingerprint: earlier.Fingerprint})
		s.wait(time.Second)

		wrong := s.answer("y", "dead-letters done orders --all")
		s.WantText("the question", wrong.Stderr, "  m/saved\n", "  m/lost\n", "  m/resent\n")
		s.wantWaiting()

		undone := s.follow(wrong, "To undo:")
		s.WantText("the undo", undone.Stdout+undone.Stderr, "successes forgotten: 2", "imported: 2", "m/resent  done at")
		s.WantText("a second undo", s.follow(wrong, "To undo:").Stdout, "nothing was undone", "imported: 0")
		s.WantRecord("m/resent", dedup.StateDone)

		s.order("saved") // its outcome is unknown again, so a resend must wait too
		s.wantRows("saved", "resent")

		listed := s.run(listValues)
		s.query(listed)
		s.retryRest(s.settle(listed))
		s.wantRows("saved", "lost", "resent")
		s.wantWaiting()
		s.Want("the retry is flagged", s.Requests("m/lost")[1].Flagged, true)

		s.follow(wrong, "To undo:")
		s.WantRecord("m/saved", dedup.StateDone)
		s.WantRecord("m/lost", dedup.StateDone)
	})
}

func TestAnUndoLeavesAloneWhatDoneHasRefused(t *testing.T) {
	withShop(t, func(s *shop) {
		s.Script("m/invalid", world.Reply{Status: 422})
		s.stopAnswering()
		s.order("K-1", "invalid")
		s.wait(time.Minute)

		s.follow(s.run("dead-letters done orders --all --yes"), "To undo:")
		s.WantDeadLetters("m/K-1 unknown-outcome", "m/invalid rejected")
		s.Want("the record of the rejected order", s.Record("m/invalid"), dedup.Record{})
	})
}

func TestDoneChangesNothingWithoutItsBackup(t *testing.T) {
	withShop(t, func(s *shop) {
		s.stopAnswering()
		s.order("K-1")

		refused := s.run("dead-letters done orders --all --yes --backup " + filepath.Join(s.folder, "missing", "backup.jsonl"))
		s.WantText("the refusal", refused.Stderr, "nothing was changed", "--no-backup")
		s.WantRecord("m/K-1", dedup.StateDead)

		export := s.run("dead-letters export orders").Stdout
		done := s.run("dead-letters done orders --all --yes --no-backup")
		undo := strings.TrimSuffix(s.suggestion(done, "with an export from before:"), " <backup.jsonl")
		s.answer(strings.TrimSpace(export), undo)
		s.WantRecord("m/K-1", dedup.StateDead)
		s.wantWaiting("m/K-1")
	})
}

func TestOneListSettlesOnlyOneKindOfEvent(t *testing.T) {
	withShop(t, func(s *shop) {
		created, paid := orderMessage("created", "K-1"), orderMessage("paid", "K-2")
		created.Type, paid.Type = "order.created", "order.paid"
		s.stopAnswering("K-1")
		s.publish(created, paid)
		s.wait(2 * time.Minute)
		s.answerAgain()

		s.save("K-2\n") // the row of an order whose payment is missing
		file := filepath.Join(s.folder, "saved.txt")
		for _, line := range []string{"done orders --yes --ids " + file, "retry orders --until 0s --except " + file} {
			refused := s.run("dead-letters " + line + " --by json:/orderId")
			s.Want("the exit code", refused.Code, 1)
			s.WantText(line, refused.Stderr, "1 order.created, 1 order.paid")
		}

		listed := s.run(listValues)
		must.Omit(s.t, listed.Stderr, "dead-letters done")

		listed = s.follow(listed, "at a time.\n")
		s.query(listed)
		s.settle(listed)
		s.wantRows("K-1")
		s.wantWaiting("paid")
	})
}

func TestAnEmptyListSelectsNothing(t *testing.T) {
	withShop(t, func(s *shop) {
		s.stopAnswering()
		s.order("K-1")
		s.wait(2 * time.Minute)
		s.answerAgain()

		s.save("")
		file := filepath.Join(s.folder, "saved.txt")
		for _, action := range []string{"groups", "list", "export", "retry", "done", "discard", "edit --each --keep-body"} {
			result := s.run("dead-letters " + action + " orders --ids " + file)
			s.Want("the exit code of "+action, result.Code, 0)
			must.Omit(s.t, result.Stdout, "K-1")
		}
		s.Want("the exit code of show", s.run("dead-letters show orders --ids "+file).Code, 1)

		// A query that has failed leaves an empty file too.
		done := s.settle(s.run(listValues))
		s.WantText("the result", done.Stdout, "marked as done: 0")
		s.Want("the exit code without an answer", s.follow(done, "To retry them:").Code, 1)
		s.wantRows()

		s.answer("y", s.suggestion(done, "To retry them:"))
		s.wantRows("K-1")
	})
}

func TestTheRestOmitsWhatIsInTheListEvenBeforeDone(t *testing.T) {
	withShop(t, func(s *shop) {
		s.stopAnswering("K-1")
		s.order("K-1", "K-10")
		s.wait(2 * time.Minute)
		s.answerAgain()

		const retry = "dead-letters retry orders --by mark --except - --column mark"
		answer := "n;mark\n1;" + forward.Mark(s.Key("m/K-1"))
		s.WantText("without a bound", s.answer(answer, retry).Stderr, "--except needs the --until")
		s.WantText("for done", s.answer("m/K-1", "dead-letters done orders --yes --until 1m --except -").Stderr, "with --ids")
		s.WantText("without a list", s.run("dead-letters retry orders --by mark --all").Stderr, "add --ids")

		s.WantText("the notes", s.answer(answer, retry+" --until 1m --yes").Stderr, "m/K-1  "+forward.Mark(s.Key("m/K-1"))+"  (in-list)")
		s.wantRows("K-1", "K-10")
	})
}

func TestASecondRetryLeavesOutWhatTheFirstHasMadeUnknown(t *testing.T) {
	for _, line := range []string{"dead-letters retry orders --reason unknown-outcome", "redrive orders --reason unknown-outcome"} {
		t.Run(line, func(t *testing.T) {
			withShop(t, func(s *shop) {
				s.stopAnswering()
				s.order("K-1", "K-2")
				s.wait(2 * time.Minute)

				s.stopAnswering("K-1", "K-2")
				s.run(line)
				s.wait(5 * time.Second)

				s.WantText("the second", s.run(line).Stderr, "left out: 2 dead letters (recent)")
				s.wantRows("K-1", "K-2")
			})
		})
	}
}

func TestOneDecisionSettlesTheDeadLettersOfAResend(t *testing.T) {
	for action, rows := range map[string][]string{"done --yes": nil, "discard --yes": nil, "retry": {"K-1"}} {
		t.Run(action, func(t *testing.T) {
			withShop(t, func(s *shop) {
				s.stopAnswering()
				s.order("K-1", "K-2", "K-1")
				s.publish(orderMessage("m/K-1", "another event"))
				s.wait(2 * time.Minute)
				s.answerAgain()

				list := s.run("dead-letters list orders --reason unknown-outcome").Stdout
				s.WantText("the list", list, "2 selected", "m/K-1 (2 copies)")

				name := regexp.MustCompile(`(\w+) .*m/K-1`).FindStringSubmatch(list)[1]
				s.WantText("the result", s.run("dead-letters "+action+" orders "+name).Stdout, ": 1\n")
				s.wantRows(rows...)
				s.WantDeadLetters("m/K-1 conflict", "m/K-2 unknown-outcome")
			})
		})
	}
}

func TestADeadLetterThatAnotherOperatorHasHandledIsNamed(t *testing.T) {
	withShop(t, func(s *shop) {
		s.stopAnswering()
		s.order("K-1", "K-2")

		keyboard := &slowKeyboard{before: func() { s.run("dead-letters done orders --id m/K-2 --yes") }}
		result := s.StartCommand(world.Call{Args: strings.Fields("dead-letters discard orders --all"), Stdin: keyboard}).Wait()

		gone := regexp.MustCompile(`1 of the dead letters \((\w+)\)`).FindStringSubmatch(result.Stderr)[1]
		s.WantText("its outcome", s.follow(result, "what became of "+gone+":").Stdout, "message ID m/K-2", "done")
	})
}

// slowKeyboard says yes after something else has happened.
type slowKeyboard struct{ before func() }

func (k *slowKeyboard) Read(buffer []byte) (int, error) {
	k.before()
	return copy(buffer, "y\n"), nil
}

func TestANewIDForOneOfTwoEqualBodiesNeedsAConfirmation(t *testing.T) {
	withShop(t, func(s *shop) {
		s.publish(orderMessage("", "twice"), orderMessage("", "once"), orderMessage("", "twice"))
		names := regexp.MustCompile(`(?m)^[0-9a-f]{12}`).FindAllString(s.run("dead-letters list orders").Stdout, -1)

		asked := s.run("dead-letters edit orders --keep-body " + names[0])
		s.WantText("the warning", asked.Stderr, "same body: "+names[2], "separate orders", "[y/N]")
		must.Omit(s.t, asked.Stderr, "discard")

		each := s.run("dead-letters edit orders --keep-body --each --reason missing-id")
		s.WantText("the warning for all", each.Stderr, "same body: ", names[0], names[2], "[y/N]")
		must.Omit(s.t, each.Stderr, names[1])

		s.Want("the exit code for a body of its own", s.run("dead-letters edit orders --keep-body "+names[1]).Code, 0)
		s.wantRows("once")

		s.answer("y\ndiscard", "dead-letters edit orders --keep-body "+names[0])
		s.wantRows("once", "twice")
		s.wantWaiting()
	})
}

func TestTheTwinsOfAMessageWithoutAnIDStayUnlessTheOperatorDiscardsThem(t *testing.T) {
	for input, option := range map[string]string{"y\ny": "", "y": "", "y\ndiscard": "--yes"} {
		t.Run(input, func(t *testing.T) {
			withShop(t, func(s *shop) {
				s.publish(orderMessage("", "thrice"), orderMessage("", "thrice"), orderMessage("", "thrice"))
				name := regexp.MustCompile(`(?m)^[0-9a-f]{12}`).FindString(s.run("dead-letters list orders").Stdout)

				edited := s.answer(input, "dead-letters edit orders --keep-body "+name+" "+option)
				s.Want("the exit code", edited.Code, 0)
				s.wantWaiting("", "")

				s.answer("y", strings.ReplaceAll(s.suggestion(edited, "this one again:"), "'", ""))
				s.wantRows("thrice")
				s.wantWaiting()
			})
		})
	}
}
