package claims

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/testseed"
	"rabbitonce/proxy/test/kit/world"
	"rabbitonce/proxy/wait"
)

const (
	storeErrors      = `rabbitonce_store_operations_total{result="error"}`
	storeLimitsSpeed = "rabbitonce_store_limits_speed"
)

// startWithStoreDelay starts a replica whose round trips to the store take what delay returns at their beginning.
func startWithStoreDelay(w *world.World, name string, delay func() time.Duration, settings ...string) *world.Replica {
	store := w.Store.By(func(ctx context.Context, trip func()) error {
		oneWay := delay() / 2
		if err := wait.Sleep(ctx, oneWay); err != nil {
			return err
		}
		trip()
		return wait.Sleep(ctx, oneWay)
	})

	return w.StartAdjusted(name, func(cfg *config.Config) {
		cfg.Dedup.Memory = func() *dedup.Memory { return store }
	}, settings...)
}

func constantDelay(delay time.Duration) func() time.Duration {
	return func() time.Duration { return delay }
}

// acceptEachOnce makes every request succeed after a delay. It fails the test if a message is repeated or flagged, or
// if a request could outlast the deadline on record.
func acceptEachOnce(t *testing.T, w *world.World, delay time.Duration) {
	var seen sync.Map
	w.Handle(func(r world.Request) world.Reply {
		entries := []story.BatchEntry{{Key: r.ID, Unknown: r.Header.Get("Delivery-Outcome-Unknown") == "true"}}
		if r.ID == "" {
			entries = story.EntriesOf(r)
		}

		for _, e := range entries {
			_, repeated := seen.LoadOrStore(e.Key, true)
			if repeated || e.Unknown {
				t.Errorf("%v is repeated or flagged", e)
			}
		}
		w.WantDuration("the time until the deadline", time.Until(w.Record(entries[0].Key).Deadline), "59.999s..75s")
		return world.Reply{Body: story.Listed(entries).Body, Delay: delay}
	})
}

func TestASlowStoreAllowsHalfOfTheIdealSpeed(t *testing.T) {
	for _, c := range []struct {
		roundTrip          time.Duration
		concurrency, batch int
	}{
		{20 * time.Millisecond, 8, 0},
		{550 * time.Millisecond, 32, 0},
		{300 * time.Millisecond, 1, 900},
		{400 * time.Millisecond, 6, 150},
		{1020 * time.Millisecond, 4, 0},
		{2900 * time.Millisecond, 2, 100},
	} {
		name := fmt.Sprintf("%v, %d x %d", c.roundTrip, c.concurrency, c.batch)
		var options world.Options
		if c.batch > 0 {
			options = options.With(world.RetryUnknown)
		}

		world.RunCase(t, name, options, func(t *testing.T, w *world.World) {
			const rounds = 4
			acceptEachOnce(t, w, time.Millisecond)
			r := startWithStoreDelay(w, "first", constantDelay(c.roundTrip),
				fmt.Sprint("FORWARD_CONCURRENCY=", c.concurrency), fmt.Sprint("FORWARD_BATCH=", c.batch))
			w.Publish(world.IDs("warm-up", 10)...)
			w.Until(time.Minute)

			messages := rounds * c.concurrency * max(c.batch, 1)
			w.Publish(world.IDs("m", messages)...)
			ideal := (rounds + 1) * c.roundTrip // the last round trip only records
			time.Sleep(2 * ideal)

			r.WantMetric(story.DoneDeliveries, float64(10+messages))
			r.WantMetric(storeErrors, 0)
			r.WantMetric("rabbitonce_late_claims_total", 0)
		})
	}
}

// Messages that arrive one by one keep every connection to the store busy, so each claim first waits for another.
func TestClaimsThatQueueBehindEachOtherAreNotRepeated(t *testing.T) {
	for _, roundTrip := range []time.Duration{800 * time.Millisecond, 950 * time.Millisecond} {
		world.RunCase(t, roundTrip.String(), world.Options{}, func(t *testing.T, w *world.World) {
			acceptEachOnce(t, w, 60*time.Millisecond)
			r := startWithStoreDelay(w, "first", constantDelay(roundTrip), "FORWARD_CONCURRENCY=32")
			w.Until(time.Minute)

			const messages = 200
			for _, id := range world.IDs("m", messages) {
				w.Publish(id)
				time.Sleep(5 * time.Millisecond)
			}
			time.Sleep(16 * roundTrip) // twice the ideal time

			r.WantMetric(story.DoneDeliveries, messages)
			r.WantMetric(`rabbitonce_store_operations_total{operation="claim",result="ok"}`, messages+1) // and the probe at startup
			r.WantMetric(storeErrors, 0)
		})
	}
}

func TestAStoreWhoseDelayJumpsHarmsNoMessage(t *testing.T) {
	const (
		jumpsEnd    = time.Minute
		serviceTime = time.Second
		fullSpeed   = 2 * 10 // messages a second: two replicas, with ten at a time each
	)
	for name, settings := range map[string][]string{
		"single":  {"FORWARD_CONCURRENCY=10"},
		"batches": {"FORWARD_CONCURRENCY=2", "FORWARD_BATCH=5", world.RetryUnknown},
	} {
		for _, period := range []time.Duration{time.Millisecond, time.Second, 7 * time.Second} {
			world.RunCase(t, fmt.Sprint(name, " every ", period), world.Options{Environ: settings}, func(t *testing.T, w *world.World) {
				seed := testseed.Rand(t).Uint64()
				jumping := func() time.Duration {
					coin := rand.New(rand.NewPCG(seed, uint64(w.Elapsed()/period)))
					if w.Elapsed() < jumpsEnd && coin.IntN(2) == 0 {
						return 2 * time.Second
					}
					return time.Millisecond
				}
				acceptEachOnce(t, w, serviceTime)
				ids := world.IDs("m", 1400)
				w.Publish(ids[:30]...) // duplicates
				w.Publish(ids...)
				first := startWithStoreDelay(w, "first", jumping)
				second := startWithStoreDelay(w, "second", jumping)
				total := func(metric string) int { return int(first.Metric(metric) + second.Metric(metric)) }

				w.Until(jumpsEnd + 5*time.Second)
				before := total(story.DoneDeliveries)
				time.Sleep(5100 * time.Millisecond)
				if done := total(story.DoneDeliveries) - before; done < 5*fullSpeed {
					t.Errorf("%d messages in five seconds after the jumps, want %d", done, 5*fullSpeed)
				}

				w.Until(5 * time.Minute)
				w.Want("done", total(story.DoneDeliveries), len(ids))
				w.Want("failed operations", total(storeErrors), 0)
				w.Want("lost leases", total("rabbitonce_lease_lost_total"), 0)
				w.WantFinished()
			})
		}
	}
}

func TestABatchWaitsForMoreMessagesOnASlowStore(t *testing.T) {
	world.Run(t, story.BatchOptions(), func(_ *testing.T, w *world.World) {
		story.ListOutcomes(w)
		startWithStoreDelay(w, "first", constantDelay(600*time.Millisecond))
		w.Publish(world.IDs("filler", 30)...)
		w.Until(time.Minute)

		for _, id := range []string{"a", "b", "c"} {
			w.Publish(id)
			time.Sleep(50 * time.Millisecond)
		}
		w.Until(2 * time.Minute)
		story.WantBatches(w, "a b c")
	})
}

func TestRetriesAndDeadLettersWorkOnASlowStore(t *testing.T) {
	world.Run(t, world.Options{}.With(world.Fails500), func(_ *testing.T, w *world.World) {
		w.Script("retried", world.Reply{Status: 500}, world.Reply{})
		w.Script("rejected", world.Reply{Status: 422})
		r := startWithStoreDelay(w, "first", constantDelay(2*time.Second))
		w.Publish("retried", "rejected")
		w.Until(2 * time.Minute)

		w.Want("requests", len(w.Requests()), 3)
		w.WantRecord("retried", dedup.StateDone)
		w.WantRecord("rejected", 0)
		r.WantMetric("rabbitonce_dead_letters_total", 1)
		r.WantMetric(storeErrors, 0)
	})
}

func TestJobsWorkOnASlowStore(t *testing.T) {
	world.Run(t, world.Options{Environ: []string{"FORWARD_WORK_MAX=1h"}}, func(_ *testing.T, w *world.World) {
		w.Handle(world.AcceptFirst)
		r := startWithStoreDelay(w, "first", constantDelay(2500*time.Millisecond))
		w.Until(time.Minute)
		w.Publish("a")
		time.Sleep(15 * time.Second)

		job := w.Job("a", 1)
		job.WantReport("working", 204)
		job.WantReport("done", 204)
		w.Until(3 * time.Minute)
		w.Want("requests", len(w.Requests()), 1)
		r.WantMetric(storeErrors, 0)
		w.WantFinished()
	})
}

func TestAStoreIsReportedOnlyWhileItLimitsTheSpeed(t *testing.T) {
	for name, c := range map[string]struct {
		setting  string
		messages int
		service  time.Duration
		remedy   string // empty if the store is not the limit
	}{
		"concurrency":  {"FORWARD_CONCURRENCY=4", 400, 0, "raise FORWARD_CONCURRENCY (now 4)"},
		"batches":      {"FORWARD_CONCURRENCY=1 FORWARD_BATCH=8 " + world.RetryUnknown, 400, 0, "raise FORWARD_CONCURRENCY"},
		"prefetch":     {"PREFETCH=4", 200, 0, "raise PREFETCH (now 4)"},
		"rate":         {"FORWARD_RATE=10", 100, 0, "add replicas"},
		"ordering":     {"ORDERING=queue " + world.RetryUnknown, 50, 0, "nearer"},
		"short lease":  {"DEDUP_LEASE=1s", 20, 0, "DEDUP_LEASE=8s"},
		"slow service": {"FORWARD_CONCURRENCY=4", 100, 3 * time.Second, ""},
		"low rate":     {"FORWARD_RATE=0.5", 50, 0, ""},
		"little work":  {"FORWARD_CONCURRENCY=4", 20, 0, ""},
	} {
		world.RunCase(t, name, world.Options{Environ: strings.Fields(c.setting)}, func(t *testing.T, w *world.World) {
			acceptEachOnce(t, w, c.service)
			w.Publish(world.IDs("m", c.messages)...)
			r := startWithStoreDelay(w, "first", func() time.Duration {
				if w.Elapsed() < 40*time.Second {
					return 800 * time.Millisecond
				}
				return time.Millisecond
			})
			w.Until(39 * time.Second)

			log := fmt.Sprint(w.Logs())
			if c.remedy == "" {
				must.Omit(t, log, "notice=slow-store")
				r.WantMetric(storeLimitsSpeed, 0)
				return
			}
			state, err := json.Marshal(r.Status())
			must.Succeed(t, err)
			must.Contain(t, string(state), `"claim_ms":800`, c.remedy)
			must.Contain(t, log, "800 ms", c.remedy)
			w.Want("warnings", strings.Count(log, "notice=slow-store"), 1)
			r.WantMetric(storeLimitsSpeed, 1)

			w.Until(time.Minute)
			r.WantMetric(storeLimitsSpeed, 0)
			w.WantFinished()
		})
	}
}

func TestTheLogFollowsAStoreThatRecoversAndSlowsAgain(t *testing.T) {
	const limits = "limits the queue's speed"
	world.Run(t, world.Options{}, func(_ *testing.T, w *world.World) {
		millisByMinute := []time.Duration{300, 400, 1, 1, 900}
		startWithStoreDelay(w, "first", func() time.Duration {
			minute := int(w.Elapsed() / time.Minute)
			return millisByMinute[minute%len(millisByMinute)] * time.Millisecond
		}, "FORWARD_CONCURRENCY=1")

		for _, id := range world.IDs("m", 1150) {
			w.Publish(id)
			time.Sleep(250 * time.Millisecond)
		}

		w.WantLogged(2, limits)
		w.WantLogged(1, limits, "detail=a claim takes 300 ms")
		w.WantLogged(1, story.NoticeEnded, "notice=slow-store")
		w.WantLogged(1, limits, "detail=a claim takes 900 ms")
	})
}

func TestASilentStoreIsDownAfterThreeSeconds(t *testing.T) {
	world.Run(t, world.Options{}, func(_ *testing.T, w *world.World) {
		w.Script("a", world.Reply{Delay: time.Second})
		r := w.Start("first")
		w.Publish("a")
		w.Until(500 * time.Millisecond)
		w.SetStore(world.StoreHangs)

		w.Until(4010 * time.Millisecond)
		r.WantState("waiting", "store")
		w.WantText("the problem", r.Status().Store.Problem, "did not answer within 3s")
		w.SetStore(world.StoreUp)
	})
}

func TestASuccessWithoutAClaimIsNotRetriedOnAForeignKey(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		other, err := dedup.New(dedup.Config{Store: dedup.StoreMemory, Memory: func() *dedup.Memory { return w.Store }})
		must.Succeed(t, err)
		must.Succeed(t, dedup.NewMemos(other, "").Put(t.Context(), w.Key("a"), "another program's data", time.Hour))
		must.Succeed(t, other.Close())

		w.SetStoreDown(true)
		r := w.Start("first", "DEDUP_ON_STORE_DOWN=forward")
		w.Publish("a")
		w.Until(time.Second)
		w.SetStoreDown(false)
		w.Until(time.Minute)

		r.WantMetric("rabbitonce_unrecorded_total", 1)
		failed := r.Metric(storeErrors)
		w.Until(2 * time.Minute)
		r.WantMetric(storeErrors, failed)
	})
}

// The shutdown begins at several moments, so that its end meets the write at different stages.
func TestAShutdownNamesASuccessThatASilentStoreHasNotRecorded(t *testing.T) {
	for second := range 6 {
		stopAt := time.Duration(10+second) * time.Second
		world.RunCase(t, fmt.Sprint("at ", stopAt), world.Options{}, func(_ *testing.T, w *world.World) {
			r := w.Start("first", "DEDUP_ON_STORE_DOWN=forward")
			w.Until(time.Second)
			w.SetStore(world.StoreHangs)
			w.Publish("a")
			w.Until(stopAt)
			w.WantSettled()

			r.Stop()
			w.WantLogged(1, "the success of a message stays unrecorded: a duplicate can be processed again", "key="+w.Key("a"))
			w.WantLogged(0, "exiting with work unfinished: unacknowledged deliveries go back to their queues")
			w.SetStore(world.StoreUp)
		})
	}
}

func TestAShutdownWaitsForASlowStoreToRecordASuccessWithoutAClaim(t *testing.T) {
	world.Run(t, world.Options{}, func(_ *testing.T, w *world.World) {
		const silenceEnds = 10 * time.Second
		r := startWithStoreDelay(w, "first", func() time.Duration {
			if w.Elapsed() < silenceEnds {
				return time.Hour
			}
			return 2 * time.Second
		}, "DEDUP_ON_STORE_DOWN=forward")
		w.Publish("a")
		w.Until(silenceEnds)
		w.WantSettled()

		r.Stop()
		w.WantRecord("a", dedup.StateDone)
		r.WantMetric("rabbitonce_unrecorded_total", 0)
	})
}

// With a backlog, both the round and the comparison of replicas read the store several times.
func TestComparingReplicasCountsNoErrorOfASlowStore(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		delay := constantDelay(1900 * time.Millisecond)
		acceptEachOnce(t, w, time.Millisecond)
		first := startWithStoreDelay(w, "first", delay)
		second := startWithStoreDelay(w, "second", delay)

		w.Publish(world.IDs("m", 800)...)
		time.Sleep(3 * time.Minute)

		first.WantMetric(storeErrors, 0)
		second.WantMetric(storeErrors, 0)
	})
}
