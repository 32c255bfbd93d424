package scripted

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"rabbitonce/proxy/internal/dev/kit/must"
	"rabbitonce/proxy/internal/dev/kit/world"
)

const pauseNotChecked = "not checked whether they are paused"

// The replicas are listed for a few queues at a time, which can outlast every other check.
func TestCheckWarnsIfItsTimeEndsBeforeItHasReadEveryPause(t *testing.T) {
	var queues []string
	for i := range 100 {
		queues = append(queues, fmt.Sprintf("q%d", i))
	}

	distantBroker := world.Options{
		Environ: []string{"QUEUES=" + strings.Join(queues, ",")},
		Latency: func(int) func() time.Duration {
			return func() time.Duration { return 75 * time.Millisecond }
		},
	}

	world.Run(t, distantBroker, func(t *testing.T, w *world.World) {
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
		must.Contain(t, result.Stdout, "a slow store may still work")
		must.Omit(t, result.Stdout, pauseNotChecked)
	})
}
