package config

import (
	"testing"
	"time"
)

func TestLadder(t *testing.T) {
	l := Ladder{time.Second, 5 * time.Second}
	for n, want := range map[int]time.Duration{-1: time.Second, 0: time.Second, 1: time.Second, 2: 5 * time.Second, 3: 5 * time.Second, 1000: 5 * time.Second} {
		if got := l.Step(n); got != want {
			t.Errorf("step %d is %v, want %v", n, got, want)
		}
	}
}
