package broker

import (
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/deadletters/redrive"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

const (
	keptCopies     = "rabbitonce_kept_copies"
	copiesGivenUp  = "rabbitonce_copies_given_up_total"
	mayHaveExpired = "a message with an expiration returns to its queue unfinished: " +
		"the broker deletes it if it has expired"
	anHourInMillis = "3600000"
)

// brokerOutage interrupts a replica's deliveries, and lets the broker take no copy until end is called.
type brokerOutage func(w *world.World, r *world.Replica) (end func())

func brokerRestarts(w *world.World, _ *world.Replica) func() {
	w.Broker.Stop()
	return w.Broker.Start
}

func pausedInAnAlarm(w *world.World, r *world.Replica) func() {
	w.Broker.SetAlarm(true)
	r.SetPaused(true)

	return func() {
		w.Broker.SetAlarm(false)
		r.SetPaused(false)
	}
}

// copiesAreRefused also cuts the connection. The dead-letter queue stays full.
func copiesAreRefused(w *world.World, r *world.Replica) func() {
	w.Broker.Delete("orders.wait.5s")
	end := story.SpoilWaitQueue(w, "orders.wait.5s")
	story.BlockDeadLetterQueue(w)
	story.CutFromBroker(w, r.Name)
	return end
}

func TestKeptCopyOutlastsTheBroker(t *testing.T) {
	for name, outage := range map[string]brokerOutage{
		"a restart": brokerRestarts,
		"an alarm":  pausedInAnAlarm,
		"a refusal": copiesAreRefused,
	} {
		world.RunCase(t, name, world.Options{}, func(_ *testing.T, w *world.World) {
			r := beginExpiringWork(w)
			end := outage(w, r)
			time.Sleep(10 * time.Minute)
			r.WantMetric(keptCopies, 1)

			end()
			time.Sleep(15 * time.Second)
			w.WantRequests("a #1 500", "a #2 200")
			w.WantDeadLetters()
			r.WantMetric(keptCopies, 0)
			r.WantMetric(copiesGivenUp, 0)
		})
	}
}

func TestKeptCopyOfOrderedWorkBecomesABackup(t *testing.T) {
	world.Run(t, world.Options{}, func(_ *testing.T, w *world.World) {
		end := brokerRestarts(w, beginExpiringWork(w, "ORDERING=queue", world.RetryUnknown))
		time.Sleep(time.Minute)
		end()
		time.Sleep(time.Minute)

		w.WantDeadLetters("a max-age")
	})
}

func TestKeptCopyIsTriedThroughoutTheGrace(t *testing.T) {
	world.Run(t, world.Options{}, func(_ *testing.T, w *world.World) {
		r := beginExpiringWork(w, "SHUTDOWN_GRACE=60s")
		end := brokerRestarts(w, r)
		r.Terminate()
		time.Sleep(50 * time.Second)
		end()
		r.Wait()

		w.Start("second")
		time.Sleep(time.Minute)
		w.WantRequests("a #1 500", "a #2 200")
		w.WantLogged(0, mayHaveExpired)
	})
}

func TestKeptCopyIsReportedWhenTheGraceEnds(t *testing.T) {
	for name, first := range map[string]world.Reply{
		"after a failure":         {Status: 500, Delay: 5 * time.Second},
		"after a cut-off request": {Hang: true},
	} {
		world.RunCase(t, name, world.Options{}, func(_ *testing.T, w *world.World) {
			w.Script("a", first)
			r := w.Start("first", "SHUTDOWN_GRACE=25s")
			story.PublishExpiring(w, "a", "2000")
			w.Until(3 * time.Second)
			w.Broker.SetAlarm(true)

			w.WantDuration("the shutdown", r.Stop()-3*time.Second, "22s..25s")
			w.WantLogged(1, mayHaveExpired, "level=ERROR", "id=a")
			r.WantMetric(copiesGivenUp, 1)
		})
	}
}

func TestKeptCopyDoesNotOutliveTheRecordOfASuccess(t *testing.T) {
	world.Run(t, world.Options{}.With(world.Fails500), func(_ *testing.T, w *world.World) {
		w.Script("a", world.Reply{Status: 500, Delay: 5 * time.Second}, world.Reply{})
		r := w.Start("first")
		story.PublishExpiring(w, "a", anHourInMillis)
		w.Until(3 * time.Second)

		copiesAreRefused(w, r)
		time.Sleep(time.Minute)
		w.WantRequests("a #1 500", "a #2 200")
		r.WantMetric(keptCopies, 0)
	})
}

// The original is rejected while the copy spends 30 s in its wait queue.
func TestLateCopyDoesNotRestartADeadLetter(t *testing.T) {
	options := world.Options{Environ: []string{"RETRY_HOLD=30s", world.Fails500}}

	world.Run(t, options, func(_ *testing.T, w *world.World) {
		w.Script("a", world.Reply{Status: 500, Delay: 5 * time.Second}, world.Reply{Status: 422}, world.Reply{})
		r := w.Start("first")
		story.PublishExpiring(w, "a", anHourInMillis)
		w.Until(3 * time.Second)

		end := brokerRestarts(w, r)
		time.Sleep(time.Minute)
		end()
		time.Sleep(2 * time.Minute)
		w.WantRequests("a #1 500", "a #2 422")
		w.WantDeadLetters("a rejected", "a rejected")

		story.WantPutBack(w, 2, redrive.Options{})
		time.Sleep(time.Minute)
		w.WantRequests("a #1 500", "a #2 422", "a #1 200")
		w.WantDeadLetters()
	})
}

// In reject mode the broker dead-letters the copy itself, with the time at which the message was first seen.
func TestRejectedCopyThatComesBackIsNoLateCopy(t *testing.T) {
	options := world.Options{
		Environ:   []string{"DEADLETTER_MODE=reject", world.RetryUnknown},
		Arguments: amqp.Table{"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "delay"},
	}

	world.Run(t, options, func(_ *testing.T, w *world.World) {
		w.Declare("delay", amqp.Table{
			"x-message-ttl": int64(10_000), "x-dead-letter-exchange": "", "x-dead-letter-routing-key": world.Queue,
		})
		w.Script("a", world.Reply{Status: 500}, world.Reply{Status: 422}, world.Reply{})
		w.Start("first")
		story.PublishExpiring(w, "a", anHourInMillis)
		time.Sleep(time.Minute)

		w.WantRequests("a #1 500", "a #2 422", "a #1 200")
	})
}

func TestKeptCopiesStopTheQueueOnlyAtAFullBudget(t *testing.T) {
	for name, c := range map[string]struct{ size, requestsMeanwhile int }{
		"room": {size: 100, requestsMeanwhile: 1},
		"full": {size: 2 * story.Block, requestsMeanwhile: 0},
	} {
		t.Run(name, func(t *testing.T) {
			world.RunSerially(t, world.Options{}.With(world.Fails500), func(_ *testing.T, w *world.World) {
				w.Script("a", world.Reply{Status: 500, Delay: 5 * time.Second}, world.Reply{})
				r := story.StartWithRoom(w, 8)
				w.PublishTo(world.Queue, amqp.Publishing{MessageId: "a", Expiration: "2000", Body: make([]byte, c.size)})
				w.Until(3 * time.Second)

				end := copiesAreRefused(w, r)
				time.Sleep(time.Minute)
				story.CutFromBroker(w, r.Name)
				w.Publish("b")
				time.Sleep(10 * time.Second)
				w.Want("requests for b", len(w.Requests("b")), c.requestsMeanwhile)

				end()
				time.Sleep(15 * time.Second)
				w.WantRequests("a #1 500", "a #2 200", "b #1 200")
			})
		})
	}
}

// The headers leave no room for those that a wait queue adds, and reject mode has no backup.
func TestKeptCopyThatNoQueueCanTakeIsGivenUp(t *testing.T) {
	options := world.Options{
		Environ:   []string{"DEADLETTER_MODE=reject", world.RetryUnknown, "RABBITMQ_MANAGEMENT_URL=http://" + world.ManagementAddress},
		Arguments: amqp.Table{"x-dead-letter-exchange": "unbound"},
	}

	world.RunSerially(t, options, func(_ *testing.T, w *world.World) {
		w.Broker.DeclareExchange("unbound", "direct")
		w.Script("a", world.Reply{Status: 500, Delay: 5 * time.Second})
		r := story.StartWithRoom(w, 8)
		w.PublishTo(world.Queue, amqp.Publishing{
			MessageId:  "a",
			Expiration: "2000",
			Headers:    amqp.Table{"padding": make([]byte, broker.DefaultFrameSize-300)},
			Body:       make([]byte, 2*story.Block),
		})
		w.Until(3 * time.Second)

		end := brokerRestarts(w, r)
		time.Sleep(time.Minute)
		r.WantMetric(keptCopies, 1)

		end()
		w.Publish("b")
		time.Sleep(time.Minute)
		w.WantRequests("a #1 500", "b #1 200")
		w.WantLogged(1, mayHaveExpired, "level=ERROR", "id=a")
		r.WantMetric(keptCopies, 0)
		r.WantMetric(copiesGivenUp, 1)
	})
}
