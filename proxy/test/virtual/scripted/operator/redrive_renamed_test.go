package operator

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/world"
)

func TestTheDeadLettersOfARenamedQueueAreNamedWithTheWayOut(t *testing.T) {
	for name, command := range map[string][]string{"redrive": {"redrive"}, "retry": {"dead-letters", "retry", "--all"}} {
		world.RunCase(t, name, world.Options{}, func(_ *testing.T, w *world.World) {
			runFor := func(queue string) world.Result {
				args := slices.Concat(command, []string{queue, "--from", world.DeadLetterQueue})
				return w.StartCommand(world.Call{Args: args, Environ: []string{"QUEUES=" + queue}}).Wait()
			}

			w.Script("a", world.Reply{Status: http.StatusUnprocessableEntity}, world.Reply{})
			old := w.Start("old")
			w.Publish("a")
			time.Sleep(5 * time.Second)
			old.Stop()

			w.Broker.Delete(world.Queue)
			w.Declare("orders-v2", nil)
			w.WantText("the note", runFor("orders-v2").Stderr, `belong to "orders"`, "moving.md#if-the-old-queue-is-already-gone")

			w.Declare(world.Queue, nil)
			old.StartAgain()
			w.Want("a note for their own queue", strings.Contains(runFor(world.Queue).Stderr, "belong to"), false)

			time.Sleep(5 * time.Second)
			w.WantRequests("a #1 422", "a #1 200")
		})
	}
}
