package process

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"rabbitonce/dedup"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/output/warning"
)

// lossStand runs a lossWatch with a retention of two hours in virtual time.
type lossStand struct {
	*lossWatch
	t    *testing.T
	gate *flow.Gate

	mu     sync.Mutex
	answer func() (dedup.Marker, error)
	logged strings.Builder
}

func onLossStand(t *testing.T, test func(*lossStand)) {
	synctest.Test(t, func(t *testing.T) {
		s := &lossStand{t: t}
		s.answers(func() (dedup.Marker, error) { return dedup.Marker{}, nil })
		mark := func(context.Context, ...string) (dedup.Marker, error) {
			s.mu.Lock()
			defer s.mu.Unlock()
			return s.answer()
		}
		queues := []config.Queue{{Dedup: dedup.QueueConfig{Retention: 2 * time.Hour}}, {Dedup: dedup.QueueConfig{Retention: time.Hour}}}
		log := slog.New(slog.NewTextHandler(s, nil))
		s.lossWatch = newLossWatch(mark, queues, log, warning.NewBoard(log))
		s.gate = flow.NewGate(flow.NewDependency("store", slog.New(slog.DiscardHandler), prometheus.NewGauge(prometheus.GaugeOpts{})), nil)
		s.gate.Probe = func(context.Context) error { return nil }
		s.gate.Open()
		go s.run(t.Context(), s.gate)
		synctest.Wait()
		test(s)
	})
}

func (s *lossStand) Write(line []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.logged.Write(line)
}

func (s *lossStand) answers(answer func() (dedup.Marker, error)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.answer = answer
}

func (s *lossStand) lostAt(at time.Time) {
	s.answers(func() (dedup.Marker, error) { return dedup.Marker{Lost: at, Cause: "emptied"}, nil })
}

func (s *lossStand) after(d time.Duration, reported bool, lines int) {
	s.t.Helper()
	time.Sleep(d)
	synctest.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	if (s.current() != nil) != reported || strings.Count(s.logged.String(), "\n") != lines {
		s.t.Errorf("loss %+v, want one: %t, and %d lines:\n%s", s.current(), reported, lines, &s.logged)
	}
}

func TestALossIsLoggedOnceAndEndsWithTheRetention(t *testing.T) {
	onLossStand(t, func(s *lossStand) {
		s.lostAt(time.Now().Add(-3 * time.Hour))
		s.after(time.Minute, false, 0)
		s.lostAt(time.Now())
		s.after(markInterval, true, 1)
		s.after(90*time.Minute, true, 1)
		s.after(30*time.Minute, false, 1)
	})
}

func TestALossIsLookedForAtTheEndOfAnOutage(t *testing.T) {
	onLossStand(t, func(s *lossStand) {
		s.gate.Close(errors.New("gone"))
		s.lostAt(time.Now())
		s.after(time.Second, false, 0)
		s.gate.Open()
		s.after(0, true, 1)
	})
}

func TestLastingEvictionIsLoggedHourly(t *testing.T) {
	onLossStand(t, func(s *lossStand) {
		s.answers(func() (dedup.Marker, error) { return dedup.Marker{Lost: time.Now(), Cause: "evicted"}, nil })
		s.after(90*time.Minute, true, 2)
	})
}

func TestARefusedMarkerIsLoggedOnceAndStopsNothing(t *testing.T) {
	onLossStand(t, func(s *lossStand) {
		s.answers(func() (dedup.Marker, error) { return dedup.Marker{}, errors.New("NOPERM") })
		s.after(2*markInterval, false, 0)
		s.after(30*time.Minute, false, 1)
		if !s.gate.IsOpen() {
			s.t.Error("the gate is closed")
		}
	})
}
