package status

import (
	"strings"
	"testing"
	"time"

	"rabbitonce/proxy/deadletters/redrive"
	"rabbitonce/proxy/status"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

func TestWaitingLettersShowAfterARestartAndUntilTheyAreGone(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		w.Handle(world.Always(world.Reply{Status: 422}))
		first := w.Start("first")
		w.Until(time.Hour + time.Second)
		story.WantWaitingLetters(w, first, -1)
		w.Publish("a", "b")
		time.Sleep(10 * time.Second)
		story.WantWaitingLetters(w, first, 2)
		first.Stop()

		second := w.Start("second")
		time.Sleep(11 * time.Second)
		story.WantWaitingLetters(w, second, 2)
		w.Want("notices", story.NoticesOnThePage(second), []string{"dead letters are waiting: 2 in orders.dead"})
		second.WantAdmin("GET /queues/orders/messages", 200, `"dead_letters_waiting": 2`, "rabbitonce console")
		second.WantState(status.StateConsuming)
		w.Want("not ready", second.NotReady(), []string(nil))

		w.SetDown(world.BrokerAddress, true)
		time.Sleep(5 * time.Minute)
		story.WantWaitingLetters(w, second, 2)
		w.SetDown(world.BrokerAddress, false)
		w.Publish("c")
		time.Sleep(2 * time.Minute)
		story.WantWaitingLetters(w, second, 3)
		w.WantQueue(world.DeadLetterQueue, 3, 0)

		w.Handle(nil)
		story.WantPutBack(w, 3, redrive.Options{})
		w.Want("notices, although c was dead-lettered just now", story.NoticesOnThePage(second), []string(nil))
		story.WantWaitingLetters(w, second, 0)
	})
}

func TestWaitingLettersOfAnotherReplicaAreFound(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		watched, unwatched := w.Start("watched"), w.Start("unwatched")
		w.Until(time.Hour)
		w.Declare(world.DeadLetterQueue, nil)
		story.FillDeadLetterQueue(w, 4)
		time.Sleep(time.Minute)
		w.Want("notices", story.NoticesOnThePage(watched), []string{"dead letters are waiting: 4 in orders.dead"})
		time.Sleep(15 * time.Minute)
		story.WantWaitingLetters(w, unwatched, 4)
		w.Broker.Delete(world.DeadLetterQueue)
		time.Sleep(70 * time.Second)
		story.WantWaitingLetters(w, unwatched, -1)
	})
}

// The broker logs each look at a missing queue as an error.
func TestAMissingDeadLetterQueueIsRarelyAskedForAndNeverDeclared(t *testing.T) {
	for mode, most := range map[string]int{"queue": 4*3 + 4, "reject": 0} {
		settings := []string{"DEADLETTER_MODE=" + mode, "RABBITMQ_MANAGEMENT_URL=http://" + world.ManagementAddress} // no keep-alive looks
		if mode == "reject" {
			settings = append(settings, world.RetryUnknown)
		}
		world.RunCase(t, mode, world.Options{Environ: settings}, func(t *testing.T, w *world.World) {
			w.Start("first")
			w.Until(3 * time.Hour)
			if n := strings.Count(strings.Join(w.Broker.Refusals(), "\n"), world.DeadLetterQueue); n > most {
				t.Errorf("%d refusals, want at most %d", n, most)
			}
			w.Want("queues", w.Broker.Queues(), []string{world.Queue})
		})
	}
}
