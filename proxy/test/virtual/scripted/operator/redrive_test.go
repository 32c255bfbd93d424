package operator

import (
	"slices"
	"sync"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/deadletters/redrive"
	"rabbitonce/proxy/test/kit/fakebroker"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

func TestRedriveStartsEveryReasonAnew(t *testing.T) {
	settings := []string{"RETRY_MAX_ATTEMPTS=2", "RETRY_BACKOFF=10s", "RETRY_MAX_AGE=15s", "FORWARD_BRAKE_AFTER=0"}
	world.Run(t, world.Options{Environ: settings}, func(t *testing.T, w *world.World) {
		w.Handle(func(r world.Request) world.Reply {
			return map[string]world.Reply{"rejected": {Status: 400}, "exhausted": {Status: 404}, "old": {Status: 503}, "unknown": {Drop: true}}[r.ID]
		})
		first := w.Start("first")
		story.PublishExpiring(w, "rejected", "1000")
		w.Publish("exhausted", "old", "unknown", "")
		w.Until(time.Minute)
		w.PublishTo(world.Queue, amqp.Publishing{MessageId: "unknown", Body: []byte("another body")})
		w.Until(2 * time.Minute)
		first.Kill()
		for _, m := range w.Broker.Messages(world.DeadLetterQueue) { // as if a redrive had been killed before its acks
			w.PublishTo(world.DeadLetterQueue, m.Publishing)
		}
		report := story.WantPutBack(w, 8, redrive.Options{})
		w.Want("reasons", report.ByReason, map[string]int{"rejected": 2, "attempts-exhausted": 2, "max-age": 2, "missing-id": 2})
		w.Want("unknown outcomes, without their copy", story.WantPutBack(w, 1, story.ByReason("unknown-outcome")).UnknownOutcome, 1)
		story.WantPutBack(w, 2, story.ByReason("conflict"))
		w.Until(3 * time.Minute) // an expiration would act meanwhile
		w.Handle(nil)
		w.Start("second")
		w.Until(4 * time.Minute)
		w.WantRequests("rejected #1 400", "rejected #1 200", "exhausted #1 404", "exhausted #2 404", "exhausted #1 200",
			"old #1 503", "old #2 503", "old #3 503", "old #1 200", "unknown #1 unanswered", "unknown #1 flagged 200")
		w.WantFinished("missing-id", "missing-id", "unknown conflict", "unknown conflict")
	})
}

func TestRedriveRestoresWhatTheBrokerDeadLettered(t *testing.T) {
	expiring := amqp.Table{"x-dead-letter-exchange": "", "x-dead-letter-routing-key": world.DeadLetterQueue}
	world.Run(t, world.Options{Arguments: expiring}, func(t *testing.T, w *world.World) {
		w.Declare(world.DeadLetterQueue, nil)
		w.Declare("other", expiring)
		w.Broker.DeclareExchange("shop", "direct")
		w.Broker.Bind("shop", "new.eu", world.Queue)
		w.Broker.Send("shop", "new.eu", amqp.Publishing{MessageId: "a", Expiration: "1"})
		w.PublishTo("other", amqp.Publishing{MessageId: "b", Expiration: "1"})
		time.Sleep(time.Second)
		report := story.WantPutBack(w, 1, redrive.Options{})
		w.Want("by reason, by the broker, of other queues", []int{report.ByReason["broker-expired"], report.ByBroker, report.OtherQueues}, []int{1, 1, 1})
		w.Start("first")
		time.Sleep(time.Second)
		w.WantOnce("a")
		for name, want := range map[string]string{"Exchange": "shop", "Routing-Key": "new.eu", "Header-x-death": ""} {
			w.Want(name, w.Requests()[0].Header.Get("RabbitMQ-"+name), want)
		}
		w.Want("dead letters", story.IDsInQueue(w, world.DeadLetterQueue), []string{"b"})
	})
}

func TestRedriveKeepsItsRateAndOrderAndShowsProgress(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		w.Declare(world.DeadLetterQueue, nil)
		all := story.FillDeadLetterQueue(w, 500)
		w.WantText("the progress", redriveForAMinute(w, "--rate", "50", "--limit", "101"), " handled")
		w.WantDuration("the run", w.Elapsed(), "2s")
		w.Want("the queue", story.IDsInQueue(w, world.Queue), all[:101])

		var both sync.WaitGroup
		for range 2 {
			both.Go(func() {
				if report, _ := w.Redrive(redrive.Options{}); report.Error != "" {
					w.WantText("the error", report.Error, "another reader holds")
				}
			})
		}
		both.Wait()
		queued := story.IDsInQueue(w, world.Queue)
		w.Want("the queue after two runs at once", slices.Sorted(slices.Values(queued)), slices.Sorted(slices.Values(all)))
		w.WantDeadLetters()
	})
}

func TestRedriveStopsAtTroubleAndLosesNothing(t *testing.T) {
	for name, c := range map[string]struct {
		trouble func(*fakebroker.Broker)
		words   []string
	}{
		"deleted queue": {func(b *fakebroker.Broker) { b.Delete(world.Queue) }, []string{"stopped, nothing is lost"}},
		"killed broker": {func(b *fakebroker.Broker) { b.Kill(fakebroker.Damage{}) }, []string{"stopped, nothing is lost, and it can be run again"}},
		"alarm":         {func(b *fakebroker.Broker) { b.SetAlarm(true) }, []string{"waiting: the broker blocks publishers", "interrupted: nothing is lost"}},
	} {
		world.RunCase(t, name, world.Options{}, func(t *testing.T, w *world.World) {
			w.Declare(world.DeadLetterQueue, nil)
			all := story.FillDeadLetterQueue(w, 10)
			time.AfterFunc(2500*time.Millisecond, func() { c.trouble(w.Broker) })
			w.WantText("the output", redriveForAMinute(w, "--rate", "1"), c.words...)
			w.Broker.Start()
			time.Sleep(time.Second)
			w.Want("dead letters", story.IDsInQueue(w, world.DeadLetterQueue), all[3:])
			w.Want("the queue exists", slices.Contains(w.Broker.Queues(), world.Queue), name != "deleted queue")
			w.Declare(world.Queue, nil)
			time.AfterFunc(time.Minute, func() { w.Broker.SetAlarm(false) })
			story.WantPutBack(w, 7, redrive.Options{}) // it waits for the end of an alarm
		})
	}
}

// redriveForAMinute interrupts a redrive after that time, and returns its notes and its error.
func redriveForAMinute(w *world.World, flags ...string) string {
	running := w.StartCommand(world.Call{Args: append([]string{"redrive", world.Queue}, flags...)})
	defer time.AfterFunc(time.Minute, running.Interrupt).Stop()
	return running.Wait().Stderr
}

// A quorum queue drops these dead letters at their third return, so the third run that skips them moves them instead.
func TestRunsThatSkipDeadLettersLeaveThemInOrder(t *testing.T) {
	limited := amqp.Table{"x-delivery-limit": int64(2)}
	for name, c := range map[string]struct {
		arguments amqp.Table // nil: auto-delete
		options   redrive.Options
		n, moved  int
	}{
		"listings":               {limited, redrive.Options{DryRun: true}, 2100, 2100},
		"no match":               {limited, story.ByReason("conflict"), 3, 3},
		"listings, classic":      {amqp.Table{"x-queue-type": "classic"}, redrive.Options{DryRun: true}, 300, 0},
		"listings, auto-deleted": {nil, redrive.Options{DryRun: true}, 100, 0},
	} {
		world.RunCase(t, name, world.Options{Broker: fakebroker.Options{Version: "4.0.5"}}, func(t *testing.T, w *world.World) {
			if w.Declare(world.DeadLetterQueue, c.arguments); c.arguments == nil {
				story.DeclareAutoDelete(t, w, nil, world.DeadLetterQueue)
			}
			all := story.FillDeadLetterQueue(w, c.n)
			for _, moved := range []int{0, 0, c.moved, 0} {
				report, _ := w.Redrive(c.options)
				w.Want("error, looked at and moved", []any{report.Error, report.LookedAt, report.MovedToEnd}, []any{"", c.n, moved})
				w.Want("all are left in order", slices.Equal(story.IDsInQueue(w, world.DeadLetterQueue), all), true)
			}
			w.WantSettled()
		})
	}
}
