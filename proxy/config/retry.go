package config

import (
	"fmt"
	"strings"
	"time"
)

// maxStep bounds a step of the ladder; a message-ttl is limited by the broker to some weeks.
const maxStep = 7 * 24 * time.Hour

// Ladder is the pauses between the attempts of one message; the last step repeats.
type Ladder []time.Duration

// EnvDecode implements envconfig's decoder: durations, comma-separated.
func (l *Ladder) EnvDecode(value string) error {
	*l = nil
	for part := range strings.SplitSeq(value, ",") {
		d, err := parseDuration(part)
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

// step is the pause after n attempts of its kind, n from 1.
func (l Ladder) Step(n int) time.Duration {
	return l[min(max(n, 1), len(l))-1]
}
