package retrynow_test

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/admin/retrynow"
	"rabbitonce/proxy/pipeline/replicas"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/world"
)

// parkAndStop leaves retries in the wait queue, and no replica that would hide a second copy by skipping it.
func parkAndStop(w *world.World, ids ...string) {
	replica := w.Start("earlier")
	failOnce(w, ids...)
	replica.Stop()
	w.WantQueue(longWaitQueue, len(ids), 0)
}

// wantOneCopyEach wants each message once in the broker, and then done once.
func wantOneCopyEach(t *testing.T, w *world.World, ids ...string) {
	t.Helper()
	time.Sleep(time.Second)
	returned, _ := w.Broker.Count(world.Queue)
	w.WantQueue(longWaitQueue, len(ids)-returned, 0)

	w.Start("later")
	time.Sleep(11 * time.Minute)
	wantDoneOnce(t, w, ids...)
	w.WantFinished()
}

// afterFirstMessage returns options that call do once, when the run has handled a message.
func afterFirstMessage(do func()) retrynow.Options {
	once := sync.OnceFunc(do)
	return retrynow.Options{Progress: func(_, _ int) { once() }}
}

func TestAKillAtAnyMomentLosesAndDoublesNothing(t *testing.T) {
	const halfATrip = 50 * time.Microsecond

	for delay := time.Duration(0); delay <= 10*halfATrip; delay += halfATrip {
		world.RunCase(t, delay.String(), withLongWaits(), func(t *testing.T, w *world.World) {
			ids := world.IDs("a", 6)
			parkAndStop(w, ids...)

			kill := func() { time.AfterFunc(delay, func() { w.Net.Kill("operator") }) }
			if _, err := w.RetryNow(t.Context(), afterFirstMessage(kill)); err == nil {
				t.Error("the run has ended before the kill")
			}
			wantOneCopyEach(t, w, ids...)
		})
	}
}

func TestTwoRunsAtOnceShareTheMessages(t *testing.T) {
	world.Run(t, withLongWaits(), func(t *testing.T, w *world.World) {
		ids := world.IDs("a", 50)
		parkAndStop(w, ids...)

		var runs sync.WaitGroup
		var reports [2]*retrynow.Report
		var errs [2]error
		for i := range reports {
			runs.Go(func() { reports[i], errs[i] = w.RetryNow(t.Context(), retrynow.Options{}) })
		}
		runs.Wait()

		must.Succeed(t, errs[0])
		must.Succeed(t, errs[1])
		w.Want("brought forward", reports[0].BroughtForward+reports[1].BroughtForward, len(ids))
		w.Want("both took some", min(reports[0].BroughtForward, reports[1].BroughtForward) > 0, true)
		wantOneCopyEach(t, w, ids...)
	})
}

func TestARunThatStopsSaysWhatIsLeft(t *testing.T) {
	for _, c := range []struct {
		name    string
		stop    func(*world.World, context.CancelFunc)
		problem string
	}{
		{"interrupted", func(_ *world.World, interrupt context.CancelFunc) { interrupt() }, "interrupted: nothing is lost"},
		{"store down", func(w *world.World, _ context.CancelFunc) { w.SetStoreDown(true) }, "stopped, nothing is lost"},
	} {
		world.RunCase(t, c.name, withLongWaits(), func(t *testing.T, w *world.World) {
			ids := world.IDs("a", 5)
			parkAndStop(w, ids...)
			ctx, interrupt := context.WithCancel(t.Context())
			defer interrupt()

			report, err := w.RetryNow(ctx, afterFirstMessage(func() { c.stop(w, interrupt) }))
			must.Contain(t, fmt.Sprint(err), c.problem)
			w.Want("report", counts(report), "forward=1 unread=4")

			w.SetStoreDown(false)
			wantOneCopyEach(t, w, ids...)
		})
	}
}

func TestAQueueThatDeletesMessagesNeedsForce(t *testing.T) {
	for name, value := range map[string]int64{"x-max-length": 100, "x-message-ttl": time.Hour.Milliseconds()} {
		options := withLongWaits()
		options.Arguments = amqp.Table{name: value}

		world.RunCase(t, name, options, func(t *testing.T, w *world.World) {
			replica := w.Start("replica")
			w.Want("report without retries", counts(retryNow(t, w)), "replicas=1")
			failOnce(w, "a")

			replica.WantAdmin("POST /queues/orders/retry-now", http.StatusConflict,
				"nothing was changed", "rabbitonce retry-now orders --force")
			w.WantQueue(longWaitQueue, 1, 0)

			replica.WantAdmin("POST /queues/orders/retry-now?force=true", http.StatusOK, "brought_forward")
			time.Sleep(time.Second)
			wantDoneOnce(t, w, "a")
		})
	}
}

func TestUnreadablePoliciesNeedForce(t *testing.T) {
	world.Run(t, withLongWaits("RABBITMQ_MANAGEMENT_URL=http://broker:1"), func(t *testing.T, w *world.World) {
		parkAndStop(w, "a")

		_, err := w.RetryNow(t.Context(), retrynow.Options{})
		must.Contain(t, fmt.Sprint(err), "policies could not be checked", "rabbitonce retry-now orders --force")
		w.WantQueue(longWaitQueue, 1, 0)

		report, err := w.RetryNow(t.Context(), retrynow.Options{Force: true})
		must.Succeed(t, err)
		w.Want("report", counts(report), "forward=1")
	})
}

func TestObserveModeKeepsItsWaits(t *testing.T) {
	world.Run(t, withLongWaits("DEDUP_MODE=observe"), func(t *testing.T, w *world.World) {
		w.Start("replica")
		w.Script("a", scheduled, succeeded)
		w.Publish("a")
		time.Sleep(10 * time.Second)

		_, err := w.RetryNow(t.Context(), retrynow.Options{Force: true})
		must.Contain(t, fmt.Sprint(err), "nothing was changed", "DEDUP_MODE=observe", "rabbitonce resume orders")

		time.Sleep(time.Minute)
		w.WantRequests("a #1 429")
	})
}

func TestAQueueThatOnlyHasAWaitQueuesNameIsNotRead(t *testing.T) {
	world.Run(t, withLongWaits(), func(t *testing.T, w *world.World) {
		w.Declare(longWaitQueue, nil)
		w.PublishTo(longWaitQueue, world.Message("a"))

		_, err := w.RetryNow(t.Context(), retrynow.Options{})
		must.Contain(t, fmt.Sprint(err), longWaitQueue)
		w.WantQueue(longWaitQueue, 1, 0)
	})
}

func TestTheReportSaysWhyNothingIsSent(t *testing.T) {
	for _, c := range []struct {
		name    string
		prepare func(*testing.T, *world.World, *world.Replica)
		note    string
	}{
		{"stopped", func(_ *testing.T, _ *world.World, r *world.Replica) { r.Stop() }, "no replica consumes the queue"},
		{"paused", func(_ *testing.T, _ *world.World, r *world.Replica) { r.SetPaused(true) }, "no replica consumes the queue"},
		{"all paused", func(t *testing.T, w *world.World, _ *world.Replica) {
			_, err := w.Operator().Pause(t.Context(), replicas.PauseOptions{})
			must.Succeed(t, err)
		}, "rabbitonce resume orders --all-replicas"},
		{"cut off", func(_ *testing.T, w *world.World, r *world.Replica) {
			w.SetStore(world.StoreDown, r.Name)
		}, "have not confirmed the request: replica"},
	} {
		world.RunCase(t, c.name, withLongWaits(), func(t *testing.T, w *world.World) {
			replica := w.Start("replica")
			failOnce(w, "a")
			c.prepare(t, w, replica)
			time.Sleep(5 * time.Second)

			report := retryNow(t, w)
			must.Contain(t, fmt.Sprint(report.Notes), c.note)
			w.WantRequests("a #1 500")
		})
	}
}
