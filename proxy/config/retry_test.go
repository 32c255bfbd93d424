package config

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func TestLadder(t *testing.T) {
	l := Ladder{time.Second, 5 * time.Second}
	for n, want := range map[int]time.Duration{-1: time.Second, 0: time.Second, 1: time.Second, 2: 5 * time.Second, 3: 5 * time.Second, 1000: 5 * time.Second} {
		if got := l.Step(n); got != want {
			t.Errorf("step %d is %v, want %v", n, got, want)
		}
	}
}

func TestWaitSteps(t *testing.T) {
	s := time.Second
	for name, tt := range map[string]struct {
		ladder Ladder
		hold   time.Duration
		want   []time.Duration
	}{
		"the default":        {Ladder{s, 5 * s, 30 * s, 120 * s, 600 * s}, 5 * s, []time.Duration{5 * s, 30 * s, 120 * s, 600 * s}},
		"any order, repeats": {Ladder{60 * s, 31 * s, 60 * s}, 5 * s, []time.Duration{5 * s, 30 * s, 31 * s, 60 * s}},
		"nothing longer":     {Ladder{s}, 5 * s, []time.Duration{5 * s, 30 * s}},
		"few and long":       {Ladder{s, 3600 * s}, 5 * s, []time.Duration{5 * s, 30 * s, 3600 * s}},
		"a long hold":        {Ladder{s}, 60 * s, []time.Duration{30 * s, 60 * s}},
		"hold is a step":     {Ladder{5 * s, 30 * s}, 5 * s, []time.Duration{5 * s, 30 * s}},
	} {
		if diff := cmp.Diff(tt.want, WaitSteps(tt.ladder, tt.hold)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}
