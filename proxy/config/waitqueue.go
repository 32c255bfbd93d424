package config

import (
	"slices"
	"strings"
	"time"
)

// returnStep is the wait of a message that would go back to its queue, but for the broker's count of its returns. It is
// a step of every queue, for what services ask for on a ladder of few or long steps.
const ReturnStep = 30 * time.Second

// waitSteps are the steps of the ladder that are longer than hold, hold itself, for what has to make room, and
// returnStep, in order.
func WaitSteps(ladder Ladder, hold time.Duration) []time.Duration {
	steps := []time.Duration{ReturnStep, hold}
	for _, step := range ladder {
		if step > hold {
			steps = append(steps, step)
		}
	}
	slices.Sort(steps)
	return slices.Compact(steps)
}

// WaitQueueName is the name of a wait queue: {queue}.wait.{duration}.
func WaitQueueName(queue string, step time.Duration) string {
	return queue + ".wait." + ShortDuration(step)
}

// shortDuration writes 1h, 10m, 1m30s or 500ms, without the zeros of Duration.String.
func ShortDuration(d time.Duration) string {
	s := d.String()
	if strings.HasSuffix(s, "m0s") {
		s = strings.TrimSuffix(s, "0s")
	}
	if strings.HasSuffix(s, "h0m") {
		s = strings.TrimSuffix(s, "0m")
	}
	return s
}
