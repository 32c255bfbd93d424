package operator

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

const pauseNotChecked = "not checked for a pause"

// hundredDistantQueues returns a world with the queues q0 to q99, whose network takes this long each way.
func hundredDistantQueues(latency time.Duration) world.Options {
	var queues []string
	for i := range 100 {
		queues = append(queues, fmt.Sprintf("q%d", i))
	}

	return world.Options{
		Environ: []string{"QUEUES=" + strings.Join(queues, ",")},
		Latency: func(int) func() time.Duration {
			return func() time.Duration { return latency }
		},
	}
}

// The replicas are listed for a few queues at a time, which can outlast every other check.
func TestCheckWarnsIfItsTimeEndsBeforeItHasReadEveryPause(t *testing.T) {
	world.Run(t, hundredDistantQueues(75*time.Millisecond), func(t *testing.T, w *world.World) {
		w.Want("the exit code of pause", w.Command("pause", "q99", "--all-replicas").Code, 0)

		cutOff := w.Command("check")
		w.Want("the exit code", cutOff.Code, 0)
		must.Contain(t, cutOff.Stdout, pauseNotChecked, "timed out after 10s", "a longer --timeout")

		complete := w.Command("check", "--timeout", "1m")
		must.Contain(t, complete.Stdout, "all are paused")
		must.Omit(t, complete.Stdout, pauseNotChecked)
	})
}

func TestCheckBlamesOnlyTheStoreIfThatUsesUpItsTime(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		w.SetStore(world.StoreHangs)

		result := w.Command("check", "--timeout", "1s")

		w.Want("the exit code", result.Code, 1)
		must.Contain(t, result.Stdout, "a slow store may still work", "info  replicas", pauseNotChecked)
		must.Omit(t, result.Stdout, "warn  replicas", "a longer --timeout")
	})
}

func TestCheckAsksForNoMoreTimeIfTheBrokerHangs(t *testing.T) {
	world.Run(t, hundredDistantQueues(15*time.Second), func(t *testing.T, w *world.World) {
		result := w.Command("check")

		w.Want("the exit code", result.Code, 1)
		must.Contain(t, result.Stdout, "FAIL  broker", "info  replicas", pauseNotChecked)
		must.Omit(t, result.Stdout, "warn  replicas", "a longer --timeout")
	})
}

func TestCheckAsksTheProcessAboutEveryQueueWhileItHasTime(t *testing.T) {
	world.Run(t, hundredDistantQueues(10*time.Millisecond), func(t *testing.T, w *world.World) {
		r := w.Start("first")
		time.Sleep(10 * time.Second)
		w.Want("the exit code of pause", r.Command("pause", "q99").Code, 0)

		cutOff := r.Command("check", "--timeout", "1500ms")
		w.Want("the exit code", cutOff.Code, 0)
		must.Contain(t, cutOff.Stdout, "of 100 queue(s) not checked: timed out after 1.5s")

		complete := r.Command("check", "--timeout", "1m")
		must.Contain(t, complete.Stdout, "warn  process of q99")
		must.Omit(t, complete.Stdout, "queue(s) not checked")
	})
}

func TestCheckReportsItsTimeoutOnceForAllQueues(t *testing.T) {
	options := hundredDistantQueues(75 * time.Millisecond)
	options.NoQueue = true

	world.Run(t, options, func(t *testing.T, w *world.World) {
		for i := 1; i < 100; i++ {
			w.Declare(fmt.Sprintf("q%d", i), nil)
		}

		cutOff := w.Command("check", "--timeout", "2s")
		w.Want("the exit code", cutOff.Code, 1)
		must.Contain(t, cutOff.Stdout, "FAIL  queue q0 ", "FAIL  queues ", "timed out after 2s", "a longer --timeout")
		must.Omit(t, cutOff.Stdout, "check the network")
		w.Want("the failures", strings.Count(cutOff.Stdout, "FAIL  "), 2)

		complete := w.Command("check", "--timeout", "1m")
		w.Want("the failures with more time", strings.Count(complete.Stdout, "FAIL  "), 1)
	})
}

func TestCheckFindsAPauseBehindAQueueThatTheProcessLacks(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		w.Declare("next", nil)
		r := w.Start("first")
		time.Sleep(10 * time.Second)
		w.Want("the exit code of pause", r.Command("pause", world.Queue).Code, 0)

		report := story.RunWithInput(w, "check", "", 0, "QUEUES=next,"+world.Queue)

		must.Contain(t, report, "warn  process of "+world.Queue, "info  process ", "does not consume next")
		must.Omit(t, report, "not checked:")
	})
}
