package broker

import (
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/republish"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

// addRankedDeadLetters adds dead letters of 10 kB.
func addRankedDeadLetters(w *world.World, reason, priority string, ids ...string) {
	for _, id := range ids {
		m := world.Message(id)
		m.Body = make([]byte, 10_000)
		m.Headers = amqp.Table{
			"x-rabbitonce-queue": world.Queue, "x-rabbitonce-reason": reason, "x-rabbitonce-dead-at": republish.FormatTime(time.Now()),
		}
		w.PublishTo(world.DeadLetterQueue, withPriorityOf(m, priority))
	}
}

// wearOutFirstDeadLetter returns the first dead letter so often that a reader must move it, and so all that it keeps.
func wearOutFirstDeadLetter(t *testing.T, w *world.World) {
	dial := func(_, address string) (net.Conn, error) { return w.Net.Dial(t.Context(), "other-program", address) }
	conn, err := amqp.DialConfig("amqp://guest:guest@"+world.BrokerAddress+"/", amqp.Config{Dial: dial})
	must.Succeed(t, err)

	for range broker.ReturnsLimit {
		channel, err := conn.Channel()
		must.Succeed(t, err)
		_, _, err = channel.Get(world.DeadLetterQueue, false)
		must.Succeed(t, err)
		must.Succeed(t, channel.Close())
	}
	must.Succeed(t, conn.Close())
}

// redriveSlowly puts back one rejected message every ten seconds.
func redriveSlowly(w *world.World) *world.RunningCommand {
	return w.StartCommand(world.Call{Args: []string{"redrive", world.Queue, "--reason", "rejected", "--rate", "0.1"}})
}

func TestAnExportHasEveryDeadLetterOnceWhateverTheirPriorities(t *testing.T) {
	for _, priorities := range [][]string{{"0"}, {"none", "0"}, {"none", "3"}, {"255", "none", "0"}} {
		world.RunCase(t, strings.Join(priorities, " and "), strictPriorities, func(t *testing.T, w *world.World) {
			w.Declare(world.DeadLetterQueue, nil)
			ids := world.IDs("order", 60)
			for i, id := range ids {
				addRankedDeadLetters(w, "rejected", priorities[i%len(priorities)], id)
			}
			wearOutFirstDeadLetter(t, w)

			export := mustRunDeadLetters(w, "export")
			for _, id := range ids {
				w.Want("lines of "+id, strings.Count(export, `"id":"`+id+`"`), 1)
			}
			w.WantQueue(world.DeadLetterQueue, len(ids), 0)
		})
	}
}

func TestALongRedriveGetsPastTheDeadLettersThatStay(t *testing.T) {
	for name, c := range map[string]struct {
		staying              []string
		stayingRank, putRank string
	}{
		"higher priorities": {world.IDs("stays", 500), "2", "0"},
		"no priority":       {world.IDs("stays", 20), "none", "0"},
		"equal twins":       {[]string{"first", "twin", "twin"}, "none", "none"},
	} {
		world.RunCase(t, name, strictPriorities, func(t *testing.T, w *world.World) {
			w.Declare(world.DeadLetterQueue, nil)
			addRankedDeadLetters(w, "max-age", c.stayingRank, c.staying...)
			addRankedDeadLetters(w, "rejected", c.putRank, world.IDs("order", 250)...) // outlasts the consumer timeout
			wearOutFirstDeadLetter(t, w)

			result := redriveSlowly(w).Wait()
			w.Want("exit code with "+result.Stderr, result.Code, 0)
			w.WantQueue(world.Queue, 250, 0)
			w.Want("left", slices.Sorted(slices.Values(story.IDsInQueue(w, world.DeadLetterQueue))), slices.Sorted(slices.Values(c.staying)))

			w.Broker.Purge(world.Queue)
			w.Want("exit code", w.Command("redrive", world.Queue, "--rate", "0").Code, 0)
			wantPriority(w, world.Queue, len(c.staying), c.stayingRank)
		})
	}
}

func TestARedriveSaysThatItCannotGetPastItsCopies(t *testing.T) {
	world.Run(t, strictPriorities, func(t *testing.T, w *world.World) {
		w.Declare(world.DeadLetterQueue, nil)
		addRankedDeadLetters(w, "max-age", "none", world.IDs("stays", 500)...)
		addRankedDeadLetters(w, "rejected", "0", world.IDs("order", 250)...)
		wearOutFirstDeadLetter(t, w)

		result := redriveSlowly(w).Wait()
		w.Want("exit code", result.Code, 1)
		w.WantText("the error", result.Stderr, "not all dead letters were read", "can be run again")

		w.Want("exit code of the second run", redriveSlowly(w).Wait().Code, 0)
		w.WantQueue(world.Queue, 250, 0)
		w.WantQueue(world.DeadLetterQueue, 500, 0)
	})
}

func TestARedriveSaysThatNewDeadLettersTookThePlaceOfOthers(t *testing.T) {
	world.Run(t, strictPriorities, func(_ *testing.T, w *world.World) {
		w.Declare(world.DeadLetterQueue, nil)
		addRankedDeadLetters(w, "rejected", "0", world.IDs("order", 5)...)

		running := redriveSlowly(w)
		time.Sleep(15 * time.Second)
		addRankedDeadLetters(w, "rejected", "9", world.IDs("new", 500)...) // more than a pass can hold

		result := running.Wait()
		w.Want("exit code", result.Code, 1)
		w.WantText("the error", result.Stderr, "dead letter(s) were not read", "can be run again")

		putBack := len(w.Broker.Messages(world.Queue))
		w.Want("some were not put back", putBack < 5, true)
		w.WantQueue(world.DeadLetterQueue, 505-putBack, 0)
	})
}

func TestARedriveBlamesNoPriorityInAQueueThatHasNone(t *testing.T) {
	world.Run(t, world.Options{}, func(_ *testing.T, w *world.World) {
		w.Declare(world.DeadLetterQueue, nil)
		addRankedDeadLetters(w, "max-age", "none", world.IDs("stays", 500)...) // more than a pass can hold
		addRankedDeadLetters(w, "rejected", "none", world.IDs("order", 5)...)

		fromFastClock := world.Message("last")
		fromFastClock.Headers = amqp.Table{
			"x-rabbitonce-queue": world.Queue, "x-rabbitonce-dead-at": republish.FormatTime(time.Now().Add(10 * time.Second)),
		}
		fromFastClock.Body = make([]byte, 20_000)
		w.PublishTo(world.DeadLetterQueue, fromFastClock)

		result := redriveSlowly(w).Wait()

		w.Want("exit code with "+result.Stderr, result.Code, 0)
		w.WantQueue(world.Queue, 5, 0)
		w.WantQueue(world.DeadLetterQueue, 501, 0)
	})
}
