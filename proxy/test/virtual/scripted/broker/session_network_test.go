package broker

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/fakebroker"
	"rabbitonce/proxy/test/kit/world"
)

// brokerEnd is the broker's end of a connection, with faults that go one way.
type brokerEnd struct {
	net.Conn
	deaf, mute atomic.Bool
	spoilAck   atomic.Bool // the next ack gets a delivery tag that was never given
}

// tapBroker returns a function that gives the broker's end of the first connection.
func tapBroker(w *world.World) func() *brokerEnd {
	var mu sync.Mutex
	var ends []*brokerEnd
	w.Net.Serve(world.BrokerAddress, func(conn net.Conn) {
		end := &brokerEnd{Conn: conn}
		mu.Lock()
		ends = append(ends, end)
		mu.Unlock()
		w.Broker.Serve(end)
	})
	return func() *brokerEnd {
		mu.Lock()
		defer mu.Unlock()
		return ends[0]
	}
}

func (e *brokerEnd) Read(b []byte) (int, error) {
	n, err := e.Conn.Read(b)
	for err == nil && e.deaf.Load() {
		n, err = e.Conn.Read(b)
	}
	if e.deaf.Load() && !errors.Is(err, os.ErrDeadlineExceeded) {
		time.Sleep(20 * time.Second) // it learns of the end from two missed heartbeats
	}
	if at := bytes.Index(b[:n], []byte{0, 60, 0, 80}); at >= 0 && e.spoilAck.Swap(false) {
		b[at+4] = 1
	}
	return n, err
}

func (e *brokerEnd) Write(b []byte) (int, error) {
	if e.mute.Load() {
		return len(b), nil
	}
	return e.Conn.Write(b)
}

// consumerEnds returns the log lines about the end of a consumer.
func consumerEnds(w *world.World, fields ...string) []world.Line {
	return w.Logged("waiting", append(fields, "part=consumer")...)
}

// The replica gives up after three heartbeat intervals and a grace, the broker after two. Some requests are answered before the
// loss is noticed, and some on the next session.
func TestALostConnectionIsNoticedAndRepeatsNoRequest(t *testing.T) {
	const silence = "29s..32s"
	for name, c := range map[string]struct {
		spoil   func(*world.World, *brokerEnd)
		noticed string
	}{
		"reset": {func(w *world.World, _ *brokerEnd) { w.Net.Legs("", world.BrokerAddress)[0].Cut() }, "0s"},
		"reset that the broker misses": {func(w *world.World, e *brokerEnd) {
			e.deaf.Store(true)
			e.mute.Store(true)
			w.Net.Legs("", world.BrokerAddress)[0].Cut()
		}, "0s"},
		"reset that the replica misses": {func(w *world.World, _ *brokerEnd) {
			w.Net.Legs("", world.BrokerAddress)[0].Lose()
			w.Broker.Kill(fakebroker.Damage{})
			w.Broker.Start()
		}, silence},
		"silence towards the replica": {func(_ *world.World, e *brokerEnd) { e.mute.Store(true) }, silence},
		"silence towards the broker":  {func(_ *world.World, e *brokerEnd) { e.deaf.Store(true) }, "19s..20s"},
		"silence both ways":           {func(w *world.World, _ *brokerEnd) { w.Net.Legs("", world.BrokerAddress)[0].Lose() }, silence},
	} {
		world.RunCase(t, name, world.Options{}, func(t *testing.T, w *world.World) {
			end, ids := tapBroker(w), world.IDs("m", 24)
			w.Handle(world.Always(world.Reply{Delay: 2 * time.Second}))
			w.Script("m-1", world.Reply{Delay: 50 * time.Second})
			w.Publish(ids...)
			r := w.Start("first", "FORWARD_CONCURRENCY=4")
			w.Until(time.Second)
			c.spoil(w, end())
			w.Until(3 * time.Minute)
			lost := consumerEnds(w, "why=network")
			if len(lost) != 1 {
				t.Fatalf("the consumer ended with %v", consumerEnds(w))
			}
			w.WantDuration("noticed", lost[0].At.Sub(w.Began)-time.Second, c.noticed)
			w.WantText("the log", lost[0].String(), "connection lost")
			r.WantMetric(`rabbitonce_session_ends_total{why="network"}`, 1)
			w.WantOnce(ids...)
			w.WantFinished()
		})
	}
}

// Delivery tags begin anew in each session, so an ack that a stall has delayed must not settle what the next session holds.
func TestAcksOfALostConnectionSettleNothingWhenTheyArriveLate(t *testing.T) {
	world.Run(t, world.Options{}, func(_ *testing.T, w *world.World) {
		release := make(chan struct{})
		w.Script("old", world.Reply{Delay: 2 * time.Second})
		w.Script("held", world.Reply{Wait: release})
		w.Publish("old")
		r := w.Start("first", "FORWARD_TIMEOUT=5m")
		w.Until(time.Second)
		stalled := w.Net.Legs("", world.BrokerAddress)[0]
		stalled.Stall(true)
		w.Publish("held")
		w.Until(2 * time.Minute)
		r.WantMetric(`rabbitonce_session_ends_total{why="network"}`, 1)
		stalled.Stall(false)
		w.Until(3 * time.Minute)
		ready, unacknowledged := w.Broker.Count(world.Queue)
		w.Want("ready and unacknowledged", []int{ready, unacknowledged}, []int{0, 1})
		close(release)
		w.Until(4 * time.Minute)
		w.WantOnce("old", "held")
		w.WantSettled()
	})
}

func TestASlowNetworkIsNotTakenForADeadOne(t *testing.T) {
	slow := func(int) func() time.Duration { return func() time.Duration { return 300 * time.Millisecond } }
	world.Run(t, world.Options{Latency: slow}, func(_ *testing.T, w *world.World) {
		w.Publish("a")
		w.Start("first")
		w.Until(2 * time.Minute)
		w.Publish("b")
		w.Until(3 * time.Minute)
		w.WantOnce("a", "b")
		w.Want("ends of the consumer", consumerEnds(w), []world.Line{})
	})
}

// Hosts are tried in random order, each for 3 seconds.
func TestASilentOrRefusingHostDoesNotEndTheSearch(t *testing.T) {
	for round := range 5 {
		world.RunCase(t, fmt.Sprint("round ", round), world.Options{}, func(_ *testing.T, w *world.World) {
			w.Net.Serve("silent:5672", func(conn net.Conn) { _, _ = io.Copy(io.Discard, conn) })
			w.Publish("a")
			w.Start("first", "RABBITMQ_URL=amqp://guest:guest@silent:5672,refusing:5672,"+world.BrokerAddress+"/")
			w.Until(10 * time.Second)
			w.Net.Legs("", world.BrokerAddress)[0].Cut()
			w.Publish("a", "b")
			w.Until(time.Minute)
			w.WantRequests("a #1 200 @0s..3s", "b #1 200 @10s..13.3s")
			w.WantSettled()
		})
	}
}

func TestReconnectingNeverEndsAndPausesAtMostFiveSeconds(t *testing.T) {
	world.Run(t, world.Options{}, func(_ *testing.T, w *world.World) {
		r := w.Start("first")
		w.Until(time.Second)
		w.Publish("a")
		w.Broker.Stop()
		w.Until(10 * time.Minute)
		r.WantState("waiting", "consumer of queue orders")
		r.WantMetric("rabbitonce_session_up", 0)
		w.Broker.Start()
		w.Publish("b")
		w.Until(11 * time.Minute)
		w.WantDuration("the next request", w.Requests("b")[0].At.Sub(w.Began), "10m..10m6s")
		w.WantOnce("a", "b")
	})
}

// Not parallel: it counts the goroutines of the process.
func TestManyReconnectsLeaveNothingBehind(t *testing.T) {
	queues := []string{"a", "b", "c", "d"}
	// Not parallel: it counts the goroutines of the whole process.
	world.RunSerially(t, world.Options{Environ: []string{"QUEUES=a,b,c,d", "FORWARD_TIMEOUT=5m"}}, func(t *testing.T, w *world.World) {
		publish := func(id string) {
			for _, queue := range queues {
				w.PublishTo(queue, world.Message(id))
			}
			time.Sleep(10 * time.Second)
		}
		release := make(chan struct{})
		w.Script("held", world.Reply{Wait: release})
		r := w.Start("first")
		publish("first")
		before := runtime.NumGoroutine()
		publish("held")
		for range 10 {
			w.Broker.Stop()
			time.Sleep(10 * time.Millisecond)
			w.Broker.Start()
			time.Sleep(10 * time.Second)
			r.WantState("consuming")
		}
		close(release)
		time.Sleep(time.Minute)
		publish("last")
		r.WantMetric(`rabbitonce_session_ends_total{why="connection-closed"}`, 40)
		w.Want("requests", len(w.Requests()), 12)
		w.WantSettled()
		const publisher = 5 // both ends of the connection that a move to a wait queue opens
		if now := runtime.NumGoroutine(); now > before+publisher {
			t.Errorf("%d goroutines, at first %d", now, before)
		}
	})
}
