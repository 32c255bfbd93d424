package operator

import (
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/fakebroker"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

// commandsThatPutBack put all dead letters back.
var commandsThatPutBack = map[string][]string{
	"redrive":        {"redrive", world.Queue},
	"unlimited rate": {"redrive", world.Queue, "--rate", "0"},
	"retry":          {"dead-letters", "retry", world.Queue, "--all"},
}

func limitedTo(length int64) world.Options {
	return world.Options{Arguments: amqp.Table{"x-max-length": length}}
}

// wantNoneLost checks that the queue has the first n of all dead letters, and the dead-letter queue the others.
func wantNoneLost(w *world.World, all []string, n int) {
	w.Want("the queue", story.IDsInQueue(w, world.Queue), all[:n])
	w.Want("dead letters", len(story.IDsInQueue(w, world.DeadLetterQueue)), len(all)-n)
}

func TestPuttingBackKeepsPaceWithAQueueThatDropsItsOldest(t *testing.T) {
	for name, command := range commandsThatPutBack {
		world.RunCase(t, name, limitedTo(20), func(_ *testing.T, w *world.World) {
			w.Declare(world.DeadLetterQueue, nil)
			all := story.FillDeadLetterQueue(w, 150)
			w.Handle(world.Always(world.Reply{Delay: 4 * time.Second}))
			story.StartSettled(w, "first")

			w.Want("the exit code", w.Command(command...).Code, 0)
			time.Sleep(10 * time.Minute)

			w.Want("requests", len(w.Requests()), len(all))
			w.WantDeadLetters()
		})
	}
}

func TestPuttingBackStopsIfNoRoomComes(t *testing.T) {
	for name, command := range commandsThatPutBack {
		world.RunCase(t, name, limitedTo(100), func(t *testing.T, w *world.World) {
			w.Declare(world.DeadLetterQueue, nil)
			all := story.FillDeadLetterQueue(w, 150)

			result := w.Command(command...)

			w.Want("the exit code", result.Code, 1)
			must.Contain(t, result.Stderr, "nothing is lost", "max-length 100", "raise the limit")
			must.Contain(t, result.Stderr, "waiting: the queue orders is too near max-length 100")
			wantNoneLost(w, all, 50)
		})
	}
}

func TestPuttingBackMindsEachKindOfLengthLimit(t *testing.T) {
	size := int64(len(world.Message("a-0").Body))
	withAPI := []string{"RABBITMQ_MANAGEMENT_URL=http://" + world.ManagementAddress}

	for name, c := range map[string]struct {
		options world.Options
		policy  map[string]any
		putBack int // of 8
	}{
		"length 1":       {options: limitedTo(1), putBack: 1},
		"a distant one":  {options: limitedTo(10_000), putBack: 8},
		"a policy":       {options: world.Options{Environ: withAPI}, policy: map[string]any{"max-length": 6}, putBack: 3},
		"bytes":          {options: world.Options{Arguments: amqp.Table{"x-max-length-bytes": 6 * size}}, putBack: 3},
		"too few bytes":  {options: world.Options{Arguments: amqp.Table{"x-max-length-bytes": size - 1}}, putBack: 0},
		"reject-publish": {options: world.Options{Arguments: amqp.Table{"x-max-length": int64(8), "x-overflow": "reject-publish"}}, putBack: 8},
	} {
		world.RunCase(t, name, c.options, func(_ *testing.T, w *world.World) {
			if c.policy != nil {
				w.Broker.SetPolicy(fakebroker.Policy{Name: "limit", Pattern: "^orders$", Definition: c.policy})
			}
			w.Declare(world.DeadLetterQueue, nil)
			all := story.FillDeadLetterQueue(w, 8)

			result := w.Command("redrive", world.Queue)

			w.Want("it succeeded", result.Code == 0, c.putBack == len(all))
			wantNoneLost(w, all, c.putBack)
		})
	}
}

func TestWaitingForRoomHoldsNoSkippedDeadLetterUntilTheConsumerTimeout(t *testing.T) {
	options := limitedTo(2)
	options.Environ = []string{"FORWARD_CONCURRENCY=1"}

	world.Run(t, options, func(t *testing.T, w *world.World) {
		w.Declare(world.DeadLetterQueue, nil)
		all := story.FillDeadLetterQueue(w, 200)
		w.Handle(world.Always(world.Reply{Delay: 20 * time.Second}))
		story.StartSettled(w, "first")

		result := w.Command("redrive", world.Queue, "--id", strings.Join(all[1:], ","))

		w.Want("the exit code", result.Code, 1)
		must.Contain(t, result.Stderr, "nothing is lost", "max-length 2")
		w.Want("it ended before the consumer timeout", w.Elapsed() < 30*time.Minute, true)

		time.Sleep(time.Hour)
		left := story.IDsInQueue(w, world.DeadLetterQueue)
		w.Want("the skipped one is left", slices.Contains(left, all[0]), true)
		w.Want("processed or left", len(w.Requests())+len(left), len(all))
	})
}

// addSizedDeadLetters adds n dead letters with a body of this size.
func addSizedDeadLetters(w *world.World, prefix string, n, size int) []string {
	ids := world.IDs(prefix, n)
	for _, id := range ids {
		w.PublishTo(world.DeadLetterQueue, sizedDeadLetter(id, size))
	}
	return ids
}

func sizedDeadLetter(id string, size int) amqp.Publishing {
	m := world.Message(id)
	m.Body = make([]byte, size)
	m.Headers = story.JustRejected(world.Queue)
	return m
}

func limitedToBytes(bytes int64) world.Options {
	return world.Options{Arguments: amqp.Table{"x-max-length-bytes": bytes}}
}

func TestOneLargeDeadLetterLeavesRoomForManySmallOnes(t *testing.T) {
	world.Run(t, limitedToBytes(100_000), func(_ *testing.T, w *world.World) {
		w.Declare(world.DeadLetterQueue, nil)
		all := slices.Concat(addSizedDeadLetters(w, "large", 1, 10_000), addSizedDeadLetters(w, "small", 99, 10))

		w.Want("the exit code", w.Command("redrive", world.Queue).Code, 0)
		wantNoneLost(w, all, len(all))
	})
}

func TestSmallMessagesThatWereConsumedMakeNoRoomForLargeOnes(t *testing.T) {
	world.Run(t, limitedToBytes(10_000), func(t *testing.T, w *world.World) {
		w.Declare(world.DeadLetterQueue, nil)
		small := addSizedDeadLetters(w, "small", 300, 1)
		large := addSizedDeadLetters(w, "large", 30, 1000)

		running := w.StartCommand(world.Call{Args: []string{"redrive", world.Queue, "--rate", "1"}})
		for consumed := 0; consumed < len(small); time.Sleep(500 * time.Millisecond) {
			consumed += len(w.Broker.Purge(world.Queue))
		}
		result := running.Wait()

		w.Want("the exit code", result.Code, 1)
		wantNoneLost(w, large, 5)
		must.Contain(t, result.Stderr, "max-length-bytes 10000", "an estimate")
	})
}

func TestADeadLetterAboveTheByteLimitStaysAndBlocksNoOther(t *testing.T) {
	for name, command := range commandsThatPutBack {
		world.RunCase(t, name, limitedToBytes(1000), func(t *testing.T, w *world.World) {
			w.Declare(world.DeadLetterQueue, nil)
			large := addSizedDeadLetters(w, "large", 1, 1001)
			small := addSizedDeadLetters(w, "small", 3, 1)

			result := w.Command(command...)

			w.Want("the exit code", result.Code, 1)
			must.Contain(t, result.Stderr, large[0], "1001 bytes", "max-length-bytes 1000", "raise the limit")
			w.Want("the queue", slices.Sorted(slices.Values(story.IDsInQueue(w, world.Queue))), small)
			w.Want("dead letters", story.IDsInQueue(w, world.DeadLetterQueue), large)
			w.Want("it did not wait", w.Elapsed() < time.Minute, true)
		})
	}
}

func TestAQueueOfLengthZeroGetsNoDeadLetters(t *testing.T) {
	world.Run(t, limitedTo(0), func(t *testing.T, w *world.World) {
		w.Declare(world.DeadLetterQueue, nil)
		all := story.FillDeadLetterQueue(w, 5)

		w.Start("first")
		time.Sleep(5 * time.Second)

		result := w.Command("redrive", world.Queue)
		w.Want("the exit code", result.Code, 1)
		must.Contain(t, result.Stderr, "max-length 0", "raise the limit")
		w.Want("it did not wait", w.Elapsed() < time.Minute, true)
		w.WantQueue(world.DeadLetterQueue, len(all), 0)
	})
}

func TestPuttingBackWaitsOnceForASilentManagementAPI(t *testing.T) {
	const silent = "silent:15672"
	options := world.Options{Environ: []string{"RABBITMQ_MANAGEMENT_URL=http://" + silent}}

	for name, command := range commandsThatPutBack {
		world.RunCase(t, name, options, func(_ *testing.T, w *world.World) {
			w.Net.Serve(silent, func(conn net.Conn) {
				_, _ = io.Copy(io.Discard, conn) //nolint:errcheck // ends when the command hangs up
			})
			w.Declare(world.DeadLetterQueue, nil)
			all := story.FillDeadLetterQueue(w, 1)

			w.Want("the exit code", w.Command(command...).Code, 0)

			w.WantDuration("the command", w.Elapsed(), "5s..6s")
			wantNoneLost(w, all, 1)
		})
	}
}
