package config

import (
	"fmt"
	"strings"
	"time"
)

// Ladder lists the pauses between the attempts of a message; the last one repeats.
type Ladder []time.Duration

// EnvDecode parses comma-separated durations. It implements envconfig's decoder.
func (l *Ladder) EnvDecode(value string) error {
	*l = nil
	for part := range strings.SplitSeq(value, ",") {
		step, err := time.ParseDuration(daysToHours(part))
		if err != nil {
			return err
		}
		if step <= 0 {
			return fmt.Errorf("%v: a step must be longer than 0", step)
		}
		*l = append(*l, step)
	}
	return nil
}

// Step returns the pause after an attempt, counted from 1. Attempts beyond the list get the last pause.
func (l Ladder) Step(attempt int) time.Duration {
	attempt = max(attempt, 1)
	attempt = min(attempt, len(l))
	return l[attempt-1]
}

// longestStep returns the longest pause, or 0 for an empty list.
func (l Ladder) longestStep() time.Duration {
	var longest time.Duration
	for _, step := range l {
		longest = max(longest, step)
	}
	return longest
}
