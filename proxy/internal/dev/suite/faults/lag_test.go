//go:build faults

package faults

import (
	"testing"
	"testing/synctest"
	"time"

	"rabbitonce/proxy/internal/dev/kit/must"
	"rabbitonce/proxy/internal/dev/suite/faults/check"
)

func TestOnlyALateProbeIsALag(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		delays := []time.Duration{probeOnTime - probePause, time.Second}
		began := time.Now()

		meter := startLagMeter(func() check.Lag {
			if len(delays) > 0 {
				time.Sleep(delays[0])
				delays = delays[1:]
			}
			return check.Lag{Part: check.PartStore}
		})
		time.Sleep(time.Minute)

		from := began.Add(probeOnTime)
		want := check.Lag{Part: check.PartStore, Span: check.Span{From: from, To: from.Add(probePause + time.Second)}}
		must.Equal(t, "lags", []check.Lag{want}, meter.stop())
	})
}

func TestThePublisherSlowsDownOnlyWhileTheServiceLags(t *testing.T) {
	must.Equal(t, "without lag", 10*rate, messagesDue(10*time.Second, 0))
	must.Equal(t, "with lag", 6*rate+4*laggingRate, messagesDue(10*time.Second, 4*time.Second))
}

func TestAShutdownMayBeLateByTheLag(t *testing.T) {
	signalled := time.Unix(100, 0)
	exited := signalled.Add(longestShutdown + time.Second)
	h := &check.History{Processes: []check.Process{{Name: "r1.1", Life: check.Span{To: exited}, Signalled: signalled}}}
	if checkShutdowns(h) == nil {
		t.Error("a late exit without lag: no error")
	}

	h.Lags = []check.Lag{{Part: check.PartService, Span: check.Span{From: signalled, To: signalled.Add(time.Second)}}}
	must.Succeed(t, checkShutdowns(h))
}
