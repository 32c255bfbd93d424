package operator

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/pipeline/replicas"
	"rabbitonce/proxy/test/kit/fakebroker"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

func TestAllReplicasObeyAPauseFromTheirStart(t *testing.T) {
	const ordered = "ORDERING=queue " + world.RetryUnknown

	for _, setting := range []string{"DEDUP_MODE=enforce", "DEDUP_MODE=observe", "DEDUP_ON_STORE_DOWN=forward", ordered} {
		t.Run(setting, func(t *testing.T) {
			story.RunWithOperator(t, world.Options{Environ: strings.Fields(setting + " READY_REQUIRES=broker")}, func(w story.AllReplicas) {
				since := time.Now()
				w.Pause(replicas.PauseOptions{Reason: "migration"})
				w.Publish("a")
				time.Sleep(time.Minute)

				r := w.Start("first")
				time.Sleep(time.Second)
				r.WantAdmin(story.ResumeRequest, http.StatusOK, "all-replicas", "migration")
				r.WantAdmin("DELETE /drain", http.StatusOK)
				r.WantAdmin("GET /queues/orders/messages", http.StatusOK, "paused on all replicas since", "migration")
				r.WantState("paused", "if the pause is no longer needed, run rabbitonce resume orders --all-replicas")
				r.WantMetric(`rabbitonce_queue_paused{why="all-replicas"}`, 1)
				r.WantMetric(`rabbitonce_queue_paused{why="admin"}`, 1)
				r.WantMetric(`rabbitonce_queue_pause_since_timestamp_seconds{reason="migration"}`, float64(since.Unix()))
				w.Want("reasons not to be ready", len(r.NotReady()), 0)

				w.SetStoreDown(true)
				time.Sleep(time.Minute)
				w.SetStoreDown(false)
				time.Sleep(5 * time.Second)
				w.WantRequests()
				w.WantQueue(world.Queue, 1, 0)

				w.Resume()
				w.WantOnce("a")
				r.WantMetric("rabbitonce_queue_pause_since_timestamp_seconds", 0)
				w.WantLogged(1, "paused", "why=all-replicas")
				w.WantLogged(1, "resumed", "why=all-replicas")
			})
		})
	}
}

func TestAllReplicasResumeAfterTheGivenTimeWithoutTheStore(t *testing.T) {
	story.RunWithOperator(t, world.Options{}, func(w story.AllReplicas) {
		first := w.Pause(replicas.PauseOptions{Reason: "old"})
		r := w.Start("first", "DEDUP_ON_STORE_DOWN=forward")
		w.Publish("a")
		time.Sleep(5 * time.Second)

		repeated := w.Pause(replicas.PauseOptions{For: time.Minute})
		w.Want("the start", repeated.Pause.Since, first.Pause.Since)
		w.Want("the reason", repeated.Pause.Reason, "")
		time.Sleep(5 * time.Second)
		r.WantMetric("rabbitonce_queue_pause_until_timestamp_seconds", float64(repeated.Pause.Until.Unix()))

		w.SetStoreDown(true)
		time.Sleep(time.Until(repeated.Pause.Until))
		w.WantRequests()
		time.Sleep(3 * time.Second)
		w.WantRequests("a #1 flagged 200")
	})
}

func TestAllReplicasRestoreWhatTheStoreHasLost(t *testing.T) {
	story.RunWithOperator(t, world.Options{}, func(w story.AllReplicas) {
		w.Start("first")
		w.PauseTakes(0)
		time.Sleep(5 * time.Second)
		w.Publish("a")
		paused, err := w.Memos().Read(w.T.Context(), "pause")
		must.Succeed(w.T, err)

		w.LoseMemos("pause", "members", "member:1")
		time.Sleep(2 * time.Second)
		w.LoseMemos("member:1") // the next replica takes this row
		w.Start("second")
		time.Sleep(15 * time.Second)
		w.WantRequests()
		w.WantListed("first paused, second paused")

		w.Resume()
		must.Succeed(w.T, w.Memos().Put(w.T.Context(), "pause", paused[0], time.Hour)) // a rollback
		w.Start("third")
		time.Sleep(10 * time.Second)
		w.WantListed("first consuming, second consuming, third consuming")
		w.WantOnce("a")
	})
}

func TestAllReplicasAreListedOnceDespiteALostReply(t *testing.T) {
	for lost := range int64(16) {
		t.Run(fmt.Sprint("reply ", lost), func(t *testing.T) {
			story.RunWithOperator(t, world.Options{}, func(w story.AllReplicas) {
				var trips atomic.Int64
				r := w.StartVia("first", func(_ context.Context, trip func()) error {
					trip()
					if trips.Add(1) == lost+1 {
						return errors.New("reply lost")
					}
					return nil
				})

				time.Sleep(time.Minute)
				w.WantListed("first consuming")
				r.Stop()
				w.WantListed("")
			})
		})
	}
}

func TestAllReplicasAreListedWithTheirState(t *testing.T) {
	story.RunWithOperator(t, world.Options{}, func(w story.AllReplicas) {
		w.Start("a")
		w.Start("b").SetPaused(true)
		w.Start("c", "FORWARD_URL=http://absent:1/")
		killed := w.Start("d")
		time.Sleep(time.Second)

		killed.Kill()
		time.Sleep(time.Minute)
		w.WantListed("a consuming, b paused, c waiting, d silent")
		time.Sleep(10 * time.Minute)
		w.WantListed("a consuming, b paused, c waiting")
	})
}

func TestAllReplicasLeaveTheListOnASlowStore(t *testing.T) {
	for _, roundTrip := range []time.Duration{600 * time.Millisecond, 2 * time.Second} {
		t.Run(roundTrip.String(), func(t *testing.T) {
			story.RunWithOperator(t, world.Options{}, func(w story.AllReplicas) {
				var exited atomic.Bool
				r := w.StartVia("first", func(_ context.Context, trip func()) error {
					time.Sleep(roundTrip)
					if exited.Load() {
						return errors.New("the process has exited")
					}
					trip()
					return nil
				})
				time.Sleep(time.Minute)
				w.WantListed("first consuming")

				r.Terminate()
				w.Await("the exit", func() bool { return len(w.Logged("stopped")) > 0 })
				exited.Store(true)
				w.WantListed("")
			})
		})
	}
}

func TestAStartDuringAnOutageNamesOnlyItsCause(t *testing.T) {
	world.Run(t, world.Options{}, func(_ *testing.T, w *world.World) {
		w.SetStoreDown(true)
		r := w.Start("first")
		time.Sleep(10 * time.Second)
		r.WantMetric(`rabbitonce_queue_paused{why="store"}`, 1)
		r.WantMetric(`rabbitonce_queue_paused{why="broker"}`, 0)

		w.SetDown(world.BrokerAddress, true)
		w.SetStoreDown(false)
		time.Sleep(10 * time.Second)
		r.WantMetric(`rabbitonce_queue_paused{why="broker"}`, 1)
	})
}

func TestAllReplicasNeedForceIfThePauseCanLoseMessages(t *testing.T) {
	for _, argument := range []string{"x-message-ttl", "x-max-length", "x-max-length-bytes"} {
		t.Run(argument, func(t *testing.T) {
			story.RunWithOperator(t, world.Options{Arguments: amqp.Table{argument: int64(4000)}}, func(w story.AllReplicas) {
				w.Start("first")
				w.PauseFails(replicas.PauseOptions{}, "nothing was changed", argument, "--force")
				time.Sleep(5 * time.Second)
				w.WantListed("first consuming")

				report := w.Pause(replicas.PauseOptions{Force: true})
				w.WantText("the notes", fmt.Sprint(report.Notes), argument, "RETRY_MAX_AGE", "do not obey")
			})
		})
	}
}

func TestAllReplicasKeepAnExpiringQueueAlive(t *testing.T) {
	story.RunWithOperator(t, world.Options{NoQueue: true}, func(w story.AllReplicas) {
		w.Declare(world.Queue, amqp.Table{"x-expires": int64(8000)})
		first := w.Start("first")
		time.Sleep(time.Second)
		w.WantText("the notes", fmt.Sprint(w.PauseTakes(0).Notes), "Do not scale to zero")
		ids := world.IDs("order", 20)
		w.Publish(ids...)

		w.Start("second")
		first.Stop()
		time.Sleep(time.Minute)
		w.WantQueue(world.Queue, 20, 0)

		w.Resume()
		w.WantOnce(ids...)
	})
}

func TestAllReplicasKeepTheOrderWithoutAHandOver(t *testing.T) {
	options := world.Options{
		Environ:   []string{"ORDERING=queue", world.RetryUnknown},
		Broker:    fakebroker.Options{Version: "4.3.6"},
		Arguments: amqp.Table{"x-single-active-consumer": true},
	}
	story.RunWithOperator(t, options, func(w story.AllReplicas) {
		w.Handle(world.Always(world.Reply{Delay: 3 * time.Second}))
		w.Start("active")
		time.Sleep(time.Second)
		w.Start("standby")
		ids := world.IDs("order", 40)
		w.Publish(ids...)

		for range 5 {
			w.Pause(replicas.PauseOptions{Wait: true})
			time.Sleep(time.Minute)
			w.Resume()
		}
		time.Sleep(2 * time.Minute)

		w.WantOnce(ids...)
		for i, request := range w.Requests() {
			w.Want("a request", request.ID+" "+request.Replica, ids[i]+" active")
		}
	})
}
