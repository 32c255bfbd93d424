package commands

import (
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/test/kit/exports"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/world"
)

// leaveUnknown makes dead letters of these orders, of which the shop has saved some, and waits until a listing covers them.
func (s *shop) leaveUnknown(numbers []string, saved ...string) {
	s.stopAnswering(saved...)
	s.order(numbers...)
	s.wait(2 * time.Minute)
	s.answerAgain()
}

func TestAYoungerEventWithTheSameValueKeepsDoneFromTheOlder(t *testing.T) {
	withShop(t, func(s *shop) {
		s.leaveUnknown([]string{"K-1", "K-2"}, "K-2")
		s.stopAnswering("K-1")
		s.publish(orderMessage("younger", "K-1"))
		s.order("K-2") // a resend is the same event

		listed := s.run(listValues)
		s.query(listed)
		s.WantText("the notes", s.settle(listed).Stderr, "m/K-1  K-1  (shared-value)")
		s.wantWaiting("m/K-1", "younger")

		again, err := time.Parse(time.RFC3339, regexp.MustCompile(`again from (\S+) on`).FindStringSubmatch(listed.Stderr)[1])
		must.Succeed(s.t, err)
		time.Sleep(time.Until(again))
		next := s.run(listValues)
		must.Omit(s.t, next.Stderr, "are younger")
		must.Omit(s.t, next.Stderr, answerFile.FindString(listed.Stderr))
	})
}

func TestDiscardingTheDeadLetterOfAResendKeepsTheOriginal(t *testing.T) {
	withShop(t, func(s *shop) {
		s.leaveUnknown([]string{"K-1"})
		s.order("K-1")

		name := regexp.MustCompile(`(\w+) .*m/K-1`).FindStringSubmatch(s.run("dead-letters list orders --since 1m").Stdout)[1]
		s.WantText("the result", s.run("dead-letters discard orders --yes "+name).Stdout, "discarded: 1")
		s.wantWaiting("m/K-1")
		s.WantText("the original", s.run("dead-letters list orders --until 1m").Stdout, "m/K-1")
	})
}

func TestAListThatMatchesNothingLeadsToNoBlindRetry(t *testing.T) {
	withShop(t, func(s *shop) {
		s.leaveUnknown([]string{"K-1", "K-2"}, "K-1")

		for _, answer := range []string{"K-1|10.00\n", "17\n", "####\n", "(1 row)\n"} {
			s.save(answer)
			done := s.settle(s.run(listValues))
			s.Want("the exit code of done", done.Code, 1)
			s.WantText("the refusal", done.Stderr, strings.TrimSpace(answer))
			must.Omit(s.t, done.Stdout+done.Stderr, "dead-letters retry")
		}
		s.wantRows("K-1")
	})
}

func TestTheStepsSendNothingThatAnUndoHasRestoredBetweenThem(t *testing.T) {
	for _, undoBefore := range []string{"done", "retry"} {
		t.Run(undoBefore, func(t *testing.T) {
			withShop(t, func(s *shop) {
				s.leaveUnknown([]string{"K-1", "K-2"}, "K-1")
				wrong := s.run("dead-letters done orders --all --yes")
				s.leaveUnknown([]string{"K-3", "K-4"}, "K-3")

				listed := s.run(listValues)
				s.query(listed)

				undo := func() { s.WantText("the next step", s.follow(s.follow(wrong, "To undo:"), "again:").Stdout, "m/K-2") }
				if undoBefore == "done" {
					undo()
				}
				listed = s.follow(s.settle(listed), askAgain)
				if undoBefore == "retry" {
					s.query(listed)
					undo()

					refused := s.settle(listed)
					s.Want("the exit code", refused.Code, 1)
					listed = s.follow(refused, "Ask again:")
				}
				s.wantRows("K-1", "K-3")

				s.followSteps(listed, exports.Psql)
				s.wantRows("K-1", "K-2", "K-3", "K-4")
			})
		})
	}
}

func TestAListMaySelectOnlySomeOfTheListedIDs(t *testing.T) {
	withShop(t, func(s *shop) {
		s.leaveUnknown([]string{"K-1", "K-2"}, "K-1")
		listed := s.run(listValues + " --id m/K-1 --id m/K-2")
		s.query(listed)

		done := s.settle(listed)
		s.Want("the exit codes", []int{done.Code, s.retryRest(done).Code}, []int{0, 0})
		s.wantRows("K-1", "K-2")
	})
}

func TestWithoutAWritableFolderASecondRunKeepsTheUndoOfTheFirst(t *testing.T) {
	gone := t.TempDir()
	t.Chdir(gone)
	must.Succeed(t, os.Remove(gone))

	world.RunSerially(t, shopOptions, func(t *testing.T, w *world.World) {
		s := newShop(&terminal{World: w, t: t})
		s.leaveUnknown([]string{"K-1", "K-2"})
		step := regexp.MustCompile(`^(.+) >>(\S+) && rabbitonce (.+) <\S+$`).FindStringSubmatch(s.suggestion(s.run(listValues), "Then:"))
		export, file, done := step[1], step[2], step[3]

		backup := s.run(export).Stdout
		undo := s.suggestion(s.answer("K-1", done), "with an export from before:")
		backup += s.run(export).Stdout
		s.answer("K-2", done)

		s.WantText("the undo", undo, " <"+file)
		s.answer(strings.TrimSpace(backup), strings.TrimSuffix(undo, " <"+file))
		s.WantRecord("m/K-1", dedup.StateDead)

		next := s.run(listValues)
		s.WantText("the next listing", next.Stdout, "K-1\n")
		must.Omit(s.t, next.Stderr, file)
	})
}
