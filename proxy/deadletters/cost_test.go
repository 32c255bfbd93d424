//go:build long

package deadletters_test

import (
	"fmt"
	"io"
	"runtime"
	"strings"
	"testing"
	"time"

	"rabbitonce/proxy/deadletters"
	"rabbitonce/proxy/deadletters/letter"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/world"
)

// cost is what one call took. In virtual time, a duration counts round trips to the broker.
type cost struct {
	duration  time.Duration
	silence   time.Duration // the longest time without progress
	allocated uint64
}

func TestCostIsLinearAndProgressIsShown(t *testing.T) {
	const allowedGrowth = 3 // for twice as many; quadratic growth would be 4

	few := costsWith(t, 5000)
	for name, many := range costsWith(t, 10_000) {
		t.Logf("%s: from %+v to %+v", name, few[name], many)

		if many.duration > allowedGrowth*few[name].duration || many.allocated > allowedGrowth*few[name].allocated {
			t.Errorf("%s grows too fast", name)
		}
		if many.silence > 4*time.Second {
			t.Errorf("%s shows no progress for %v", name, many.silence)
		}
	}
}

// costsWith measures each call on a queue of count dead letters.
func costsWith(t *testing.T, count int) map[string]cost {
	costs := map[string]cost{}
	latency := func(int) func() time.Duration {
		return func() time.Duration { return time.Millisecond }
	}

	world.RunSerially(t, world.Options{Latency: latency}, func(t *testing.T, w *world.World) {
		fill(w, "classic", count, "unknown-outcome")
		w.PublishTo(world.DeadLetterQueue, stored(0, "last", "", nil))
		o := newOperator(t, w, "operator")
		ctx := t.Context()

		listed := o.list()
		var last letter.Name
		halves := [2]letter.Names{{}, {}}
		for i, dead := range listed {
			if dead.ID == "last" {
				last = dead.Name
			} else {
				halves[i%2][dead.Name] = true
			}
		}

		meter := newCostMeter()
		record := func(name string, err error) {
			must.Succeed(t, err)
			costs[name] = meter.restart()
		}

		_, err := o.Groups(ctx, letter.Selector{}, meter.onProgress)
		record("groups", err)
		_, err = o.List(ctx, letter.Selector{Text: "body"}, 0, 100, meter.onProgress)
		record("search", err)
		_, err = o.Show(ctx, last, meter.onProgress)
		record("show", err)
		_, _, err = o.Export(ctx, letter.Selector{}, io.Discard, meter.onProgress)
		record("export", err)
		_, err = o.Edit(ctx, last, deadletters.Correction{Body: []byte("new")}, meter.onProgress)
		record("edit", err)

		backup := new(memoryBackup)
		_, err = o.Discard(ctx, halves[0], backup, meter.onProgress)
		record("discard", err)
		_, err = o.Import(ctx, strings.NewReader(backup.synced), meter.onProgress)
		record("import", err)
		_, err = o.Retry(ctx, halves[1], 0, meter.onProgress)
		record("retry", err)
		_, err = o.MarkDone(ctx, halves[0], nil, meter.onProgress)
		record("done", err)
	})

	return costs
}

type costMeter struct {
	began           time.Time
	lastProgress    time.Time
	silence         time.Duration
	allocatedBefore uint64
}

func newCostMeter() *costMeter {
	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)

	return &costMeter{began: time.Now(), lastProgress: time.Now(), allocatedBefore: memory.TotalAlloc}
}

func (m *costMeter) onProgress(deadletters.Progress) {
	m.silence = max(m.silence, time.Since(m.lastProgress))
	m.lastProgress = time.Now()
}

// restart returns the cost since the last start.
func (m *costMeter) restart() cost {
	next := newCostMeter()
	measured := cost{
		duration:  time.Since(m.began),
		silence:   max(m.silence, time.Since(m.lastProgress)),
		allocated: next.allocatedBefore - m.allocatedBefore,
	}

	*m = *next
	return measured
}

func TestALongListCostsInProportion(t *testing.T) {
	const allowedGrowth = 3 // for twice as many of both; their product would grow by 4

	few, many := costOfSettling(t, 5000, 50_000), costOfSettling(t, 10_000, 100_000)
	t.Logf("from %+v to %+v", few, many)
	if many.duration > allowedGrowth*few.duration || many.allocated > allowedGrowth*few.allocated {
		t.Error("the cost grows too fast")
	}
}

// costOfSettling measures the three steps, for a list that has every second dead letter.
func costOfSettling(t *testing.T, deadLetters, values int) (total cost) {
	world.RunSerially(t, deadAtUnknown, func(t *testing.T, w *world.World) {
		fill(w, "classic", deadLetters, "unknown-outcome")
		o := newOperator(t, w, "operator")
		ctx := t.Context()

		var answer strings.Builder
		for i := range values {
			fmt.Fprintf(&answer, "a-%d\n", 2*i)
		}

		by, err := letter.ParsePlace("message-id")
		must.Succeed(t, err)

		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		began := time.Now()

		selector := letter.Selector{By: by, Until: began.Add(24 * time.Hour)}
		_, _, err = o.Ask(ctx, selector, nil)
		must.Succeed(t, err)

		selector.List, err = letter.ReadValues(strings.NewReader(answer.String()), "", by)
		must.Succeed(t, err)
		saved, scan, err := o.SelectDone(ctx, selector, nil)
		must.Succeed(t, err)
		done, err := o.MarkDone(ctx, saved.Names, new(memoryBackup), nil)
		must.Succeed(t, err)

		selector.Except = true
		rest, _, err := o.Select(ctx, selector, nil)
		must.Succeed(t, err)

		runtime.ReadMemStats(&after)
		total = cost{duration: time.Since(began), allocated: after.TotalAlloc - before.TotalAlloc}
		w.Want("done, the rest and unmatched", []int{done.Changed, rest.Count, scan.List.Unmatched},
			[]int{deadLetters / 2, deadLetters / 2, values - deadLetters/2})
	})
	return total
}
