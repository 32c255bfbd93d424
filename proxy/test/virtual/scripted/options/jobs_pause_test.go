package options

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/pipeline/replicas"
	"rabbitonce/proxy/test/kit/fakebroker"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

func TestJobsReportWhileAllReplicasArePaused(t *testing.T) {
	world.Run(t, story.WithJobs, func(t *testing.T, w *world.World) {
		w.Script("done", world.Accept)
		w.Script("failed", world.Accept, world.Reply{})
		w.Start("first")
		w.Publish("done", "failed")
		w.Until(time.Minute)

		_, err := w.Operator().Pause(t.Context(), replicas.PauseOptions{Force: true})
		must.Succeed(t, err)

		w.Until(2 * time.Minute)
		w.Job("done", 1).WantReport("done", 204)
		w.Job("failed", 1).WantReport("fail", 204)
		w.Until(4 * time.Minute)
		w.Want("the requests until the resume", len(w.Requests()), 2)

		err = w.Operator().Resume(t.Context())
		must.Succeed(t, err)

		w.Until(5 * time.Minute)
		w.WantRequests("done #1 202", "failed #1 202", "failed #2 200")
		story.WantJobsSettled(w)
	})
}

// The replica dies before its row shows the job, and the job need not report for longer than such a row lives.
func TestAllReplicasAreAwaitedForAJobThatBeganJustBeforeAKill(t *testing.T) {
	story.RunWithOperator(t, world.Options{Environ: []string{"FORWARD_WORK_MAX=1h", "FORWARD_SILENCE=30m"}}, func(w story.AllReplicas) {
		w.Handle(world.AcceptFirst)
		first := w.Start("first")
		time.Sleep(5 * time.Second)
		w.Publish("a")
		w.AwaitRequest("a", 1)
		first.Kill()

		w.Start("second")
		time.Sleep(12 * time.Minute)
		w.PauseFails(replicas.PauseOptions{Wait: true, Timeout: 2 * time.Minute}, "1 job(s) running")
	})
}

// The replicas are also killed, stopped and drained at random.
func TestThreeReplicasShareLongWorkUnderRandomPauses(t *testing.T) {
	versions := []string{"4.3.6", "3.10.8", "4.3.6", "4.0.5"}

	for i, seed := range fleetSeeds(t, 4) {
		version := versions[i%len(versions)]
		options := world.Options{
			Environ:   []string{world.LongWork, fmt.Sprint("FORWARD_WORK_CONCURRENCY=", fleetLimit)},
			Broker:    fakebroker.Options{Version: version},
			Arguments: amqp.Table{"x-delivery-limit": int64(3)},
		}

		t.Run(fmt.Sprint("seed ", seed, " on ", version), func(t *testing.T) {
			story.RunWithOperator(t, options, func(w story.AllReplicas) {
				fleet := newJobFleet(w.T, w.World, seed)

				var pausing sync.WaitGroup
				defer pausing.Wait()
				pausing.Go(func() { fleet.pauseAtRandom(w.Operator, seed) })

				fleet.run()
			})
		})
	}
}

// pauseAtRandom pauses and resumes all replicas more often than the delivery limit allows returns. Every eighth pause
// waits for the jobs.
func (f *jobFleet) pauseAtRandom(operator *replicas.Operator, seed uint64) {
	f.pausesRemain.Store(true)
	defer f.pausesRemain.Store(false)

	const pauses = 24
	draw := rand.New(rand.NewPCG(seed, 1))
	sleep := func() { time.Sleep(time.Duration(draw.Int64N(int64(12 * time.Second)))) }

	for i := range pauses {
		sleep()
		options := replicas.PauseOptions{Wait: i%8 == 7, Timeout: 15 * time.Minute} // longer than any job

		f.paused.Store(true)
		report, err := operator.Pause(f.t.Context(), options)
		if err != nil {
			f.t.Errorf("pause at %v: %v", f.w.Elapsed(), err)
			return
		}

		f.drained.Store(report.Drained)
		sleep()
		f.drained.Store(false)

		if err := operator.Resume(f.t.Context()); err != nil {
			f.t.Errorf("resume at %v: %v", f.w.Elapsed(), err)
			return
		}
		f.paused.Store(false)
	}
}
