package e2e

import (
	"bytes"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/internal/kit/testkit"
)

// sharing is a replica in which the stand's queue shares its connection with a neighbour.
type sharing struct {
	*stand
	replica   *replica
	neighbour string
	amqp      *testkit.FaultProxy
	dials     atomic.Int64 // of connections for consumers
}

func newSharing(s *stand) *sharing {
	s.t.Helper()
	others, l := ids(s.queue+".other", broker.PoolSize), s.newLegs()
	for _, queue := range others {
		s.must(s.client.DeclareClassic(queue, nil))
	}
	sh := &sharing{stand: s, neighbour: others[len(others)-1], amqp: l.amqp}
	l.amqp.Watch(testkit.ToServer, func(u testkit.Unit) {
		if bytes.Contains(u.Data, []byte("rabbitonce consumer")) {
			sh.dials.Add(1)
		}
	})
	sh.replica = s.start(l.env, env{"QUEUES": s.queue + "," + strings.Join(others, ",")})
	sh.replica.waitConsuming()
	return sh
}

// keepNeighbourBusy feeds the neighbour until verify, which wants it to have kept its consumer and processed each message once.
func (s *sharing) keepNeighbourBusy() (verify func(otherIDs ...string)) {
	var sent []string
	var stop atomic.Bool
	ended := make(chan error, 1)
	go func() {
		var err error
		for last := false; !last && err == nil; {
			last = stop.Load()
			var batch []amqp.Publishing
			for _, id := range ids(fmt.Sprint("busy-", len(sent)), 50) {
				sent, batch = append(sent, id), append(batch, message(id))
			}
			if err = s.client.PublishTo(s.ctx, s.neighbour, batch...); err == nil {
				err = s.service.Journal.WaitBegun(s.ctx, sent[len(sent)-1], 1)
			}
		}
		ended <- err
	}()
	return func(otherIDs ...string) {
		s.t.Helper()
		stop.Store(true)
		s.must(<-ended)
		s.answered(sent...)
		s.once(append(sent, otherIDs...)...)
		s.replica.undisturbed(s.neighbour)
		s.dialed(broker.PoolSize)
	}
}

func (s *sharing) dialed(want int64) {
	s.t.Helper()
	if got := s.dials.Load(); got != want {
		s.t.Errorf("%d connections were opened for consumers, want %d", got, want)
	}
}

func (s *sharing) waitEnds(queue, why string, n int) {
	s.t.Helper()
	s.replica.waitMetric(fmt.Sprintf("rabbitonce_session_ends_total{queue=%q,why=%q}", queue, why), float64(n))
}

// holdConsume holds back the request that starts the queue's next consumer, and with it the connection.
func (s *sharing) holdConsume() *testkit.Barrier {
	return s.amqp.Barrier(testkit.ToServer, testkit.AMQPMethod(60, 20, s.queue+"\x0crabbitonce.")) // with the length of the tag
}

func (s *stand) waitConsumers(queue string, want int) {
	s.t.Helper()
	s.eventually(fmt.Sprintf("%s has %d consumers", queue, want), func() (bool, error) {
		_, consumers, err := s.client.Depth(queue)
		return consumers == want, err
	})
}

func TestSharingWithAFailingChannel(t *testing.T) {
	t.Parallel()
	s := newSharing(newStand(t, nil))
	s.replica.pauseAndWait()
	verify, next := s.keepNeighbourBusy(), s.holdConsume()
	s.replica.resume()
	const failures = 4 // about one a second
	for n := range failures {
		held := next
		s.must(held.Wait(s.ctx))
		if n < failures-1 {
			next = s.holdConsume()
		}
		held.Insert(refusedDeclare(held.Held()))
	}
	s.waitEnds(s.queue, "channel-closed", failures)
	s.publish("after")
	s.answered("after")
	verify("after")
}

func TestSharingWithUndecodableHeaders(t *testing.T) {
	t.Parallel()
	s := newSharing(newStand(t, nil))
	verify := s.keepNeighbourBusy()
	poison := message("poison")
	poison.Headers, poison.Body = nested(40), make([]byte, 1<<20)
	s.must(s.client.PublishTo(s.ctx, s.queue, poison))
	s.waitEnds(s.queue, "undecodable", 2)
	verify()
	s.posts("poison", 0)
	s.eventually("the message is back in its queue", func() (bool, error) {
		ready, _, err := s.client.Depth(s.queue)
		return ready == 1, err
	})
}

// Catches: a pause that closes the shared connection, waits for the broker, or leaves a consumer behind that holds messages.
func TestSharingWithAPauseDuringTheStart(t *testing.T) {
	t.Parallel()
	s := newSharing(newStand(t, nil))
	s.replica.pauseAndWait()
	verify, held := s.keepNeighbourBusy(), s.holdConsume()
	s.replica.resume()
	s.must(held.Wait(s.ctx))
	s.replica.pauseAndWait()
	held.Release()
	s.replica.resume()
	after := ids("after", 10)
	s.publish(after...)
	s.answered(after...)
	s.waitConsumers(s.queue, 1)
	verify(after...)
}

func TestSharingEndsWhenAQueueBreaksTheConnection(t *testing.T) {
	t.Parallel()
	s := newSharing(newStand(t, nil))
	breakAtAck := func(n int) {
		s.waitConsumers(s.queue, 1)
		ack := s.amqp.Barrier(testkit.ToServer, testkit.BasicAck())
		s.publish(fmt.Sprint("order-", n))
		s.must(ack.Wait(s.ctx))
		ack.Insert(testkit.AMQPMethodFrame(ack.Held(), 60, 110, []byte{0})) // basic.recover without requeue: 540 NOT_IMPLEMENTED
		s.waitEnds(s.queue, "connection-closed", n)
		s.replica.waitConsuming()
	}
	for n := range 3 {
		breakAtAck(n + 1)
	}
	s.replica.hasMetrics(map[string]float64{fmt.Sprintf(`rabbitonce_session_ends_total{queue=%q,why="connection-closed"}`, s.neighbour): 1})

	s.waitConsumers(s.queue, 1)
	s.waitConsumers(s.neighbour, 1)
	before, since := s.dials.Load(), time.Now()
	s.amqp.Reset()
	s.replica.lostFrom(s.neighbour, since, patience, "why: network")
	s.replica.waitConsuming()
	s.dialed(before + broker.PoolSize)
}

// Catches: a large body that reaches another queue of the connection, or that is replaced by its token.
func TestSharingWithLargeBodies(t *testing.T) {
	t.Parallel()
	s := newSharing(newStand(t, nil))
	s.service.KeepBodies()
	all := ids("large", 8)
	body := func(id string) []byte { return bytes.Repeat([]byte(id), 100_000) }
	for i, id := range all {
		s.must(s.client.PublishTo(s.ctx, []string{s.queue, s.neighbour}[i%2], amqp.Publishing{MessageId: id, Body: body(id)}))
	}
	s.answered(all...)
	for _, id := range all {
		if got := s.posts(id, 1)[0].Body; !bytes.Equal(got, body(id)) {
			t.Errorf("%s arrived changed, with %d bytes", id, len(got))
		}
	}
}

func TestSharingAmongStandIns(t *testing.T) {
	t.Parallel()
	s := newStand(t, nil)
	queues, l := append(ids(s.queue+".other", 2*broker.PoolSize), s.queue), s.newLegs()
	for _, queue := range queues {
		s.redeclare(queue, s.client.DeclareAutoDelete, nil)
	}
	r := s.start(l.env, env{"QUEUES": strings.Join(queues, ",")})
	r.waitConsuming()
	if n := l.amqp.Connections(); n > 2*broker.PoolSize+1 { // one for the publisher
		t.Errorf("%d connections", n)
	}
	r.pauseAndWait()
	s.publish("kept")
	r.resume()
	s.answered("kept")

	s.redeclare(s.queue, s.client.DeclareClassic, nil)
	s.publish("replaced")
	s.answered("replaced")
	s.waitConsumers(s.queue, 1)
	for _, queue := range queues[:len(queues)-1] {
		s.waitConsumers(queue, 2)
		r.undisturbed(queue)
	}
}
