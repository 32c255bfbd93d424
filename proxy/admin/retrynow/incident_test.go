//go:build long

package retrynow_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"rabbitonce/proxy/output/remedy"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/world"
)

// eachDeployment runs a test on one replica, and on two that have had successes.
func eachDeployment(t *testing.T, options world.Options, test func(*testing.T, *world.World, []*world.Replica)) {
	for _, size := range []int{1, 2} {
		world.RunCase(t, fmt.Sprint(size, " replicas"), options, func(t *testing.T, w *world.World) {
			var replicas []*world.Replica
			for _, name := range world.IDs("replica", size) {
				replicas = append(replicas, w.Start(name))
			}

			time.Sleep(time.Second)
			w.Publish(world.IDs("first", 10)...)
			time.Sleep(time.Second)
			test(t, w, replicas)
		})
	}
}

// retryAndWait runs the command, and returns its counts 30 seconds after its start.
func retryAndWait(t *testing.T, w *world.World) string {
	t.Helper()
	began := w.Elapsed()
	report := retryNow(t, w)
	w.Want("notes", report.Notes, []remedy.Text{})

	w.Until(began + 30*time.Second)
	w.WantDuration("the time after the command", w.Elapsed()-began, "30s")
	return counts(report)
}

// awaitLongPause waits until no brake would try a message by itself within the time that the command is given.
func awaitLongPause(w *world.World, replicas []*world.Replica) {
	triesSoon := func(r *world.Replica) bool {
		brake := r.Status().Queues[0].Brake
		return brake == nil || time.Until(brake.Next) < 45*time.Second
	}

	w.Await("every replica has a long pause ahead", func() bool {
		time.Sleep(time.Second)
		return !slices.ContainsFunc(replicas, triesSoon)
	})

	time.Sleep(5 * time.Second) // the command misses a retry that is still on its way to a wait queue
}

func TestAfterAPartialOutageTheLastRetriesAreDoneAtOnce(t *testing.T) {
	eachDeployment(t, world.Options{}.With(world.RetryUnknown), func(t *testing.T, w *world.World, replicas []*world.Replica) {
		retries, tasks, inDoubt := world.IDs("retry", 500), world.IDs("task", 20), world.IDs("doubt", 2)
		w.Handle(func(r world.Request) world.Reply {
			if strings.HasPrefix(r.ID, "retry") {
				return failed
			}
			return succeeded
		})

		// Other messages succeed, so the brake stays off and every retry reaches its longest wait.
		for i, id := range world.IDs("good", 450) {
			if i < 250 {
				w.Publish(retries[2*i], retries[2*i+1])
			}
			w.Publish(id)
			time.Sleep(time.Second)
		}
		w.WantQueue(longWaitQueue, 500, 0)

		for _, id := range tasks {
			w.Script(id, scheduled, succeeded)
		}
		w.Script(tasks[0], failed, scheduled, succeeded)
		for _, id := range inDoubt {
			w.Script(id, unknown, succeeded)
		}
		w.Publish(tasks...)
		w.Publish(inDoubt...)
		time.Sleep(5 * time.Second)

		w.Handle(world.Always(succeeded))
		w.Want("report", retryAndWait(t, w), fmt.Sprintf("deferred=20 forward=500 replicas=%d unknown=2", len(replicas)))
		wantDoneOnce(t, w, retries...)

		time.Sleep(21 * time.Minute)
		wantDoneOnce(t, w, retries...)
		wantDoneOnce(t, w, tasks...)
		wantDoneOnce(t, w, inDoubt...)
		for _, id := range tasks {
			w.WantDuration("the wait of "+id, lastWait(w, id), "20m..20m5s")
		}
		for _, id := range inDoubt {
			w.WantDuration("the wait of "+id, lastWait(w, id), "1m..1m10s")
		}
		w.WantFinished()
	})
}

func TestAfterATotalOutageTheBrakesPauseEndsOnAllReplicas(t *testing.T) {
	eachDeployment(t, world.Options{}.With(world.Fails500), func(t *testing.T, w *world.World, replicas []*world.Replica) {
		ids := world.IDs("retry", 500)
		w.Handle(world.Always(failed))
		w.Publish(ids...)

		time.Sleep(6 * time.Minute)
		awaitLongPause(w, replicas)
		w.Handle(world.Always(succeeded))

		must.Succeed(t, w.Operator().Resume(t.Context()))
		resumed, err := w.Operator().AwaitResumed(t.Context())
		must.Succeed(t, err)
		must.Contain(t, fmt.Sprint(resumed.Notes), "does not end its pause", "rabbitonce retry-now orders")

		must.Contain(t, retryAndWait(t, w), fmt.Sprint("replicas=", len(replicas)))
		w.WantLogged(len(replicas), "the brake's pause was ended on request: the next message is tried now")
		wantDoneOnce(t, w, ids...)
		w.WantFinished()
	})
}

func TestAfterAnOutageWithDeferralsTheRetriesAreDoneAtOnce(t *testing.T) {
	eachDeployment(t, world.Options{}.With(world.Fails500), func(t *testing.T, w *world.World, _ []*world.Replica) {
		ids := world.IDs("retry", 40)
		w.Handle(world.Always(deferred))
		w.Publish(ids...)
		time.Sleep(30 * time.Minute)

		w.Handle(world.Always(succeeded))
		retryAndWait(t, w)
		wantDoneOnce(t, w, ids...)
		w.WantFinished()
	})
}

func TestBeforeARepairEachReplicaTriesOneMessageAndKeepsItsBrake(t *testing.T) {
	eachDeployment(t, world.Options{}.With(world.Fails500), func(t *testing.T, w *world.World, replicas []*world.Replica) {
		w.Handle(world.Always(failed))
		w.Publish(world.IDs("retry", 100)...)
		awaitLongPause(w, replicas)
		before := len(w.Requests())

		report := retryNow(t, w)
		time.Sleep(10 * time.Second)

		must.Contain(t, fmt.Sprint(report.Notes), "the brake stays on", "replica-0")
		w.Want("further requests", len(w.Requests())-before, len(replicas))
		w.WantDeadLetters()
	})
}
