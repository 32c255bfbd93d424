//go:build e2e

package service

import (
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/testkit"
)

var defaultPublishTimeout = fixture.Env{"PUBLISH_TIMEOUT": ""}

func TestOutboundConnectionCutBeforeTheConfirm(t *testing.T) {
	t.Parallel()
	d := fixture.NewDeployment(t, nil)
	l := d.NewProxies()
	p, consumer := d.StartSender(l.Env, publishOnly), d.Start()
	confirm := holdConfirm(l)
	answer := sendLater(p, "bound", "a", "{}")
	d.Must(confirm.Wait(d.Ctx))
	l.AMQP.Refuse()
	confirm.Drop()
	sameAnswer(d, <-answer, fixture.NoConfirm)
	p.WaitPage("/status", `"state": "away"`)
	answer = sendLater(p, "bound", "a", "{}") // waits for the next connection
	p.WaitMetric("rabbitonce_publishes_under_way", 1)
	d.Must(l.AMQP.Reopen())
	sameAnswer(d, <-answer, fixture.WasRouted)
	consumer.WaitSettled("duplicate", 1)
	d.Once("a")
}

func TestOutboundStalledBroker(t *testing.T) {
	t.Parallel()
	d := fixture.NewDeployment(t, nil)
	l := d.NewProxies()
	d.WithoutRaceDetector()
	p := d.StartSender(l.Env, publishOnly, defaultPublishTimeout, fixture.Env{"READY_REQUIRES": "broker,store"})
	p.RepeatUntilRouted("first")
	l.AMQP.Stall()
	for _, size := range []int{256 << 10, 256 << 10, 1 << 10} {
		flood(p, size, fixture.NoRoom, fixture.WasAway) // a slow machine outlasts the heartbeats
	}
	l.AMQP.Refuse()
	l.AMQP.Reset()
	p.WaitPage("/", "no connection to the broker")
	p.WaitPage("/readyz")
	expect(p, "bound", "a", fixture.WasAway)
	p.Terminate()
}

// flood sends 200 requests at once to a broker that reads nothing. Memory must not grow with their bodies.
// It returns how many were sent without a confirm. All others must get one of the answers for an unsent message.
func flood(p fixture.Sender, size int, unsent ...string) (unknown int) {
	t, body := p.Deployment.T, strings.Repeat("x", size)
	t.Helper()
	counts := sendAtOnce(200, func(id string) string { return p.Send("bound", id, body) })
	for answer := range counts {
		if answer != fixture.NoConfirm && !slices.Contains(unsent, answer) {
			t.Errorf("answers: %v, want %q and %q", counts, fixture.NoConfirm, unsent)
		}
	}
	p.WantPeakBelow(80 * fixture.MiB)
	return counts[fixture.NoConfirm]
}

// The relay sends heartbeats in the replica's place, so that the broker keeps the connection and only the stop can end the write.
func TestOutboundStopsWhileAWriteIsStalled(t *testing.T) {
	t.Parallel()
	d := fixture.NewDeployment(t, nil)
	var stalled atomic.Bool
	p := d.StartSender(publishOnly, defaultPublishTimeout, d.Relayed(func(to net.Conn, toBroker bool, data []byte) {
		for toBroker && stalled.Load() {
			_, _ = to.Write([]byte("\x08\x00\x00\x00\x00\x00\x00\xce"))
			time.Sleep(100 * time.Millisecond)
		}
		_, _ = to.Write(data)
	}))
	p.RepeatUntilRouted("first")
	stalled.Store(true)
	defer stalled.Store(false)
	body := strings.Repeat("x", fixture.MiB)
	if counts := sendAtOnce(32, func(id string) string { return p.Send("bound", id, body) }); counts[fixture.NoRoom] == 0 {
		t.Errorf("the socket took everything: %v", counts)
	}
	p.Terminate()
}

func TestOutboundFinishesAfterSIGTERM(t *testing.T) {
	t.Parallel()
	d := fixture.NewDeployment(t, nil)
	l := d.NewProxies()
	p := d.StartSender(l.Env, publishOnly)
	confirm := holdConfirm(l)
	answer := sendLater(p, "bound", "a", "{}")
	d.Must(confirm.Wait(d.Ctx))
	d.Must(p.Term())
	d.Until("the listener is closed", func() (bool, error) {
		conn, err := net.Dial("tcp", host(p))
		if err != nil {
			return true, nil
		}
		return false, conn.Close()
	})
	confirm.Release()
	sameAnswer(d, <-answer, fixture.WasRouted)
	p.Exits(0)
}

func TestOutboundOutlastsTheQueues(t *testing.T) {
	t.Parallel()
	d := fixture.NewDeployment(t, nil)
	p := d.StartSender(fixture.Env{"PUBLISH_LINGER": "1h", "SHUTDOWN_GRACE": "2h"})
	p.CallAdmin(http.MethodPost, "/drain")
	expect(p, "bound", "drained", fixture.WasRouted)
	d.Must(p.Term())
	p.WaitLog("draining")
	d.Outage(time.Second)
	expect(p, "bound", "lingering", fixture.WasRouted)
	brief, began := d.StartSender(fixture.Env{"PUBLISH_LINGER": "1s"}), time.Now()
	if brief.Terminate(); time.Since(began) < time.Second {
		t.Errorf("the exit came after %v", time.Since(began))
	}
	p.MustKill()
}

// inbox is a service's table of processed keys. It is consulted only after an unknown outcome, so rabbitonce has to stop every
// other repeat.
type inbox struct {
	mu      sync.Mutex
	effects map[string]int
}

func (i *inbox) apply(r testkit.Received) {
	i.mu.Lock()
	defer i.mu.Unlock()
	if !r.Unknown || i.effects[r.Key] == 0 {
		i.effects[r.Key]++
	}
}

func (i *inbox) wantOnce(t *testing.T, keys []string, suffix string) {
	t.Helper()
	i.mu.Lock()
	defer i.mu.Unlock()
	for _, key := range keys {
		if n := i.effects[key+suffix]; n != 1 {
			t.Errorf("%s%s took effect %d times", key, suffix, n)
		}
	}
}

// outboundChain has service A publish an event for each order, which service B handles behind another replica. Each part is killed
// while both services have done work that they have not answered.
func outboundChain(t *testing.T, broker *testkit.Broker) {
	redis := fixture.New(t).StartRedis(testkit.RedisOptions{Args: []string{"--appendonly", "yes", "--appendfsync", "always"}})
	a, b := fixture.NewDeploymentOn(t, broker, redis, nil), fixture.NewDeploymentOn(t, broker, redis, nil)
	a.Defaults, b.Defaults = fixture.RetryPolicy, fixture.RetryPolicy
	quick := fixture.Env{
		"DEDUP_LEASE": "3s", "FORWARD_TIMEOUT": "2s", "RETRY_BACKOFF": "100ms", "RETRY_HOLD": "1m", "FORWARD_CONCURRENCY": "4",
		"RETRY_MAX_ATTEMPTS": "1000", "FORWARD_UNKNOWN_MAX": "1000", // a lease or timeout that is missed only costs a repeat
	}
	var sidecarA atomic.Pointer[fixture.Sender]
	startA := func() { sidecarA.Store(new(a.StartSender(quick, defaultPublishTimeout))) }
	startA()
	sidecarB := b.Start(quick)
	a.Must(a.Client.Bind(b.Queue, "paid", a.Queue))
	a.Must(broker.SaveDefinitions(a.Ctx))
	inboxA, inboxB := &inbox{effects: map[string]int{}}, &inbox{effects: map[string]int{}}
	var orders []string
	for _, fault := range []struct {
		name string
		kill func()
	}{
		{"sidecar-a", func() { sidecarA.Load().MustKill(); startA() }},
		{"sidecar-b", func() { sidecarB.MustKill(); sidecarB = b.Start(quick) }},
		{"services", func() { a.Service.Stop(); b.Service.Stop(); a.Must(a.Service.Start()); b.Must(b.Service.Start()) }},
		{"redis", func() { a.Must(redis.Kill()); a.Must(redis.Start(a.Ctx)) }},
		{"broker", func() { a.Must(broker.Kill()) }},
	} {
		killed := make(chan struct{})
		answer := func(r testkit.Received) testkit.Action {
			if r.Number == 1 && strings.HasPrefix(r.Key, fault.name) {
				return testkit.Action{Wait: killed}
			}
			return testkit.Action{}
		}
		a.Service.Behave(func(r testkit.Received) testkit.Action {
			if sidecarA.Load().Send("paid", r.Key+"/paid", "{}") != fixture.WasRouted {
				return testkit.Action{Status: http.StatusInternalServerError}
			}
			inboxA.apply(r)
			return answer(r)
		})
		b.Service.Behave(func(r testkit.Received) testkit.Action { inboxB.apply(r); return answer(r) })
		batch := fixture.IDs(fault.name, 20)
		orders = append(orders, batch...)
		a.Publish(batch...)
		a.Until("B works on this batch", func() (bool, error) {
			return slices.ContainsFunc(b.Service.Journal.Entries(), func(e testkit.Entry) bool { return strings.HasPrefix(e.Key, fault.name) }), nil
		})
		fault.kill()
		close(killed)
	}
	a.Must(broker.Start(a.Ctx))
	a.Redial()
	b.Redial()
	for _, order := range orders {
		a.Answered(order)
		b.Answered(order + "/paid")
	}
	sidecarB.WaitSettled("duplicate", 1)
	a.Settled()
	b.Settled()
	inboxA.wantOnce(t, orders, "")
	inboxB.wantOnce(t, orders, "/paid")
	a.NoDeadLetters()
	b.NoDeadLetters()
}
