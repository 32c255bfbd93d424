package operator

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/output/remedy"
	"rabbitonce/proxy/pipeline/replicas"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

// These tests show what `pause --all-replicas --wait` waits for, and when it fails.

func TestAllReplicasAreAwaitedWhileTheServiceMayWork(t *testing.T) {
	working := world.Reply{Delay: 31 * time.Second}
	for name, c := range map[string]struct {
		reply world.Reply
		event func(story.AllReplicas, *world.Replica)
		takes time.Duration
	}{
		"idle":        {},
		"in flight":   {reply: working, takes: 30 * time.Second},
		"answer lost": {reply: world.Reply{Drop: true}, takes: 58 * time.Second},
		"clean exit":  {event: func(_ story.AllReplicas, r *world.Replica) { r.Stop() }},
		"exit that cuts a request off": {
			reply: working, event: func(_ story.AllReplicas, r *world.Replica) { r.Stop() }, takes: 36 * time.Second,
		},
		"killed": {reply: working, event: func(_ story.AllReplicas, r *world.Replica) { r.Kill() }, takes: 70 * time.Second},
		"killed and its row lost": {
			reply: working,
			event: func(w story.AllReplicas, r *world.Replica) {
				r.Kill()
				w.LoseMemos("members", "member:1")
			},
			takes: 70 * time.Second,
		},
	} {
		t.Run(name, func(t *testing.T) {
			story.RunWithOperator(t, world.Options{}, func(w story.AllReplicas) {
				w.Script("a", c.reply)
				w.Publish("a")
				r := w.Start("first", "SHUTDOWN_GRACE=25s")
				time.Sleep(time.Second)

				if c.event != nil {
					c.event(w, r)
				}
				w.Want("drained", w.PauseTakes(c.takes).Drained, true)
			})
		})
	}
}

func TestAllReplicasAreAwaitedUntilTheirJobsEnd(t *testing.T) {
	for name, event := range map[string]func(*world.Replica){
		"running": func(*world.Replica) {},
		"stopped": func(r *world.Replica) { r.Stop() },
		"killed":  (*world.Replica).Kill,
	} {
		t.Run(name, func(t *testing.T) {
			story.RunWithOperator(t, world.Options{Environ: []string{"FORWARD_WORK_MAX=1h", "FORWARD_SILENCE=30m"}}, func(w story.AllReplicas) {
				w.Handle(world.AcceptFirst)
				first := w.Start("first")
				w.Publish("a")
				time.Sleep(5 * time.Second)
				second := w.Start("second")
				event(first)

				w.PauseFails(replicas.PauseOptions{Wait: true, Timeout: 15 * time.Minute},
					"the pause is stored", "on first: 1 job(s) running")
				w.Job("a", 1).Via(second).WantReport("done", http.StatusNoContent)
				w.Pause(replicas.PauseOptions{Wait: true, Timeout: 2 * time.Minute})

				w.Resume()
				w.Want("requests", len(w.Requests()), 1)
				w.WantSettled()
			})
		})
	}
}

// The store answers slowly, so that the pause falls between any two steps of a start.
func TestAllReplicasIncludeOneThatStartsDuringTheWait(t *testing.T) {
	for lead := time.Duration(0); lead < 1500*time.Millisecond; lead += 70 * time.Millisecond {
		t.Run(lead.String(), func(t *testing.T) {
			story.RunWithOperator(t, world.Options{}, func(w story.AllReplicas) {
				w.Publish(world.IDs("order", 5)...)
				w.StartVia("late", func(_ context.Context, trip func()) error {
					time.Sleep(100 * time.Millisecond)
					trip()
					time.Sleep(100 * time.Millisecond)
					return nil
				})
				time.Sleep(lead)

				w.PauseTakes(0)
				before := len(w.Requests())
				time.Sleep(20 * time.Second)
				w.Want(fmt.Sprint("requests after a lead of ", lead), len(w.Requests()), before)
			})
		})
	}
}

func TestAllReplicasIncludeOneThatWasCutOffFromTheStore(t *testing.T) {
	for outage := 20 * time.Second; outage < 22*time.Second; outage += 250 * time.Millisecond {
		t.Run(outage.String(), func(t *testing.T) {
			story.RunWithOperator(t, world.Options{}, func(w story.AllReplicas) {
				w.Start("first")
				time.Sleep(time.Second)
				w.SetStore(world.StoreDown, "first")
				w.Publish("a")
				w.Pause(replicas.PauseOptions{})

				time.Sleep(outage)
				w.SetStoreDown(false) // the claim may now succeed before the next regular reading
				time.Sleep(10 * time.Second)
				w.WantRequests()

				w.Resume()
				w.WantRequests("a #1 200")
			})
		})
	}
}

func TestAllReplicasWaitFailsWithoutProof(t *testing.T) {
	const cutOff = "cut-off"
	wait := replicas.PauseOptions{Wait: true, Timeout: 5 * time.Minute}

	for want, prepare := range map[string]func(story.AllReplicas, *replicas.PauseOptions){
		"another pause or resume has replaced it": func(w story.AllReplicas, _ *replicas.PauseOptions) {
			time.AfterFunc(5*time.Second, w.Resume)
		},
		"the store lost data": func(w story.AllReplicas, _ *replicas.PauseOptions) {
			time.AfterFunc(5*time.Second, func() { w.LoseMemos("members") })
		},
		"--for ran out":       func(_ story.AllReplicas, o *replicas.PauseOptions) { o.For = 5 * time.Second },
		"cannot be ruled out": func(w story.AllReplicas, _ *replicas.PauseOptions) { w.SetDown(world.BrokerAddress, true) },
		"nothing was changed": func(w story.AllReplicas, _ *replicas.PauseOptions) { w.SetStoreDown(true) },
		"1 other consumer(s) do not obey": func(w story.AllReplicas, _ *replicas.PauseOptions) {
			w.Start("stranger", "DEDUP_PREFIX=other")
		},
		"works without the store": func(w story.AllReplicas, _ *replicas.PauseOptions) {
			w.Start(cutOff, "DEDUP_ON_STORE_DOWN=forward")
			time.Sleep(time.Second)
			w.SetStore(world.StoreDown, cutOff)
		},
	} {
		t.Run(want, func(t *testing.T) {
			story.RunWithOperator(t, world.Options{}, func(w story.AllReplicas) {
				w.Script("a", world.Reply{Delay: 30 * time.Second})
				w.Publish("a")
				w.Start("first")
				time.Sleep(time.Second)

				options := wait
				prepare(w, &options)
				w.PauseFails(options, want)
			})
		})
	}
}

func TestAllReplicasWaitNamesTheRisksAlsoIfItFails(t *testing.T) {
	arguments := amqp.Table{"x-message-ttl": int64(4000), "x-expires": int64(7_200_000)}
	story.RunWithOperator(t, world.Options{Arguments: arguments}, func(w story.AllReplicas) {
		w.Script("a", world.Reply{Delay: 30 * time.Second})
		w.Start("first")
		w.Publish("a")
		time.Sleep(time.Second)

		var printed []string
		options := replicas.PauseOptions{
			Force:    true,
			Wait:     true,
			Timeout:  5 * time.Second,
			Progress: func(line remedy.Text) { printed = append(printed, line.String()) },
		}
		w.PauseFails(options, "the pause is stored", "--timeout")
		w.WantText("the output", strings.Join(printed, "\n"), "x-message-ttl", "Do not scale to zero")
	})
}

// The new primary lacks only the latest write, which no replica has read.
func TestAllReplicasWaitNoticesAPauseLostInAFailover(t *testing.T) {
	story.RunWithOperator(t, world.Options{}, func(w story.AllReplicas) {
		w.Start("first")
		time.Sleep(5 * time.Second)
		replicated, err := w.Memos().Read(w.T.Context(), "pause")
		must.Succeed(w.T, err)

		w.SetStore(world.StoreDown, "first")
		time.AfterFunc(500*time.Millisecond, func() {
			w.Want("the rollback", w.Memos().Put(w.T.Context(), "pause", replicated[0], time.Hour), nil)
			w.SetStore(world.StoreUp, "first")
		})
		wait := replicas.PauseOptions{Wait: true, Timeout: 5 * time.Minute}
		w.PauseFails(wait, "the store lost data", "Repeat the command")

		w.Publish("unpaused")
		time.Sleep(time.Minute)

		w.Pause(wait)
		w.Publish("paused")
		time.Sleep(time.Minute)
		w.WantRequests("unpaused #1 200")
	})
}
