package process

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rabbitonce/proxy/internal/dev/kit/must"
	"rabbitonce/proxy/status"
)

// preStopBench is two queues, of which one's service can be taken away.
type preStopBench struct {
	*preStop
	away atomic.Bool
}

func newPreStopBench(t *testing.T) *preStopBench {
	b := &preStopBench{}
	p := newProcess(t, "QUEUES=orders,mails", "DEDUP_STORE=memory", "REDIS_URL=")
	t.Cleanup(func() { _ = p.Store.Close() })
	first, second := p.Queues[0].ServiceGate(), p.Queues[1].ServiceGate()
	first.Probe = func(context.Context) error {
		if b.away.Load() {
			return errAway
		}
		return nil
	}
	second.Probe = func(context.Context) error { return nil }
	b.preStop = newPreStop(p.Queues)
	var running sync.WaitGroup
	for _, run := range []func(context.Context){first.Run, second.Run, b.run} {
		running.Go(func() { run(t.Context()) })
	}
	t.Cleanup(running.Wait)
	time.Sleep(time.Second)
	synctest.Wait()
	return b
}

func (b *preStopBench) paused() int {
	synctest.Wait()
	n := 0
	for _, q := range b.queues {
		if q.Pauses().Has(status.PausePreStop) {
			n++
		}
	}
	return n
}

func TestPreStopEndsAfterAWhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newPreStopBench(t)
		b.beginRequest()
		time.Sleep(10 * time.Minute) // without an answer
		must.Equal(t, "queues paused before the answer", 2, b.paused())
		b.endRequest()
		time.Sleep(4 * time.Minute)
		b.beginRequest()
		b.endRequest() // asked again
		time.Sleep(4 * time.Minute)
		must.Equal(t, "queues paused 4 minutes after the second answer", 2, b.paused())
		time.Sleep(2 * time.Minute)
		must.Equal(t, "queues paused 6 minutes after the second answer", 0, b.paused())
		b.beginRequest()
		b.endRequest()
		must.Equal(t, "queues paused a second time", 2, b.paused())
	})
}

func TestPreStopEndsWithTheRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newPreStopBench(t)
		b.beginRequest()
		b.endRequest()
		time.Sleep(10 * time.Second)
		b.away.Store(true)
		time.Sleep(20 * time.Second)
		must.Equal(t, "queues paused while the service is away", 2, b.paused())
		b.away.Store(false)
		time.Sleep(5 * time.Second)
		must.Equal(t, "queues paused once the service is back", 0, b.paused())
	})
}

// The gate waits for a service that stays down.
func TestPreStopOfAServiceThatStaysAway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newPreStopBench(t)
		b.beginRequest()
		b.endRequest()
		b.away.Store(true)
		time.Sleep(6 * time.Minute)
		if b.paused() != 0 || b.queues[0].ServiceGate().IsOpen() {
			t.Errorf("%d paused, gate open %t", b.paused(), b.queues[0].ServiceGate().IsOpen())
		}
	})
}

var errAway = errors.New("away")
