package config

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Retry says when a failed message is retried.
type Retry struct {
	// Backoff lists the pauses between attempts, each with 20% jitter; the last one repeats.
	Backoff Ladder `env:"RETRY_BACKOFF, default=1s,5s,30s,2m,10m"`
	// MaxAttempts is how many counted attempts a message has; deferred ones do not count.
	MaxAttempts int `env:"RETRY_MAX_ATTEMPTS, default=6"`
	// MaxAge ends the retries of a message this long after its ID was first claimed.
	MaxAge time.Duration `env:"RETRY_MAX_AGE, default=24h"`
	// Hold is the longest wait in the process, unacknowledged; longer ones go through wait queues. Deliveries that
	// wait for an unreachable service go back to the queue after it, for other replicas.
	Hold time.Duration `env:"RETRY_HOLD, default=5s"`
}

// Ladder lists the pauses between the attempts of a message; the last one repeats.
type Ladder []time.Duration

// EnvDecode implements envconfig's decoder: durations, comma-separated.
func (l *Ladder) EnvDecode(value string) error {
	*l = nil
	for part := range strings.SplitSeq(value, ",") {
		d, err := time.ParseDuration(daysToHours(part))
		if err != nil {
			return err
		}
		if d <= 0 {
			return fmt.Errorf("%v: a step must be longer than 0", d)
		}
		*l = append(*l, d)
	}
	return nil
}

// Step returns the pause after attempt n, counted from 1.
func (l Ladder) Step(n int) time.Duration { return l[min(max(n, 1), len(l))-1] }

// ReturnStep delays a message that cannot be requeued because the broker counts redeliveries. Every queue has this wait queue,
// which also serves Retry-After when the ladder has few or long steps.
const ReturnStep = 30 * time.Second

// WaitSteps returns the sorted delays of the wait queues: the steps longer than hold, ReturnStep, and hold itself, which is for
// deliveries that must free their prefetch slot.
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

// ShortDuration formats d without trailing zero units: 1h, 10m, 1m30s, 500ms.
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
