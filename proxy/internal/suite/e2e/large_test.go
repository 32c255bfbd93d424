package e2e

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/internal/kit/testkit"
)

const mib = 1 << 20

func largeBody(id string, size int) []byte { return bytes.Repeat([]byte(id+" "), size/len(id))[:size] }

// publishLarge holds up all quorum queues of the broker, which share one log. Tests that move more than 30 MiB of such bodies are
// therefore not parallel: the others would wait seconds for a new queue.
func (s *stand) publishLarge(queue string, size int, ids ...string) {
	s.t.Helper()
	for _, id := range ids {
		m := message(id)
		m.Body = largeBody(id, size)
		s.must(s.client.PublishTo(s.ctx, queue, m))
	}
}

func (s *stand) postedWhole(size int, ids ...string) {
	s.t.Helper()
	s.answered(ids...)
	for _, id := range ids {
		if e := s.posts(id, 1)[0]; e.BodySHA256 != fmt.Sprintf("%x", sha256.Sum256(largeBody(id, size))) {
			s.t.Errorf("the body of %s was changed: %d bytes of %d", id, e.BodyLength, size)
		}
	}
}

func slowly(testkit.Received) testkit.Action { return testkit.Action{Delay: 200 * time.Millisecond} }

// Catches: a prefetch of bodies that exceeds the memory; one returned until the broker drops it; a prefetch that stays low.
func TestLargeBodiesStayWithinTheMemoryLimit(t *testing.T) {
	release := make(chan struct{})
	s := newStand(t, func(r testkit.Received) testkit.Action {
		if strings.HasPrefix(r.Key, "together") {
			return testkit.Action{Wait: release}
		}
		return slowly(r)
	})
	defer close(release)
	s.byArgument(3)
	large, small := ids("large", 16), ids("small", 40)
	s.publishLarge(s.queue, 6*mib, large...)
	s.withoutRaceDetector()
	r := s.start(env{"GOMEMLIMIT": "57MiB", "PREFETCH": "16", "FORWARD_CONCURRENCY": "8"})
	s.postedWhole(6*mib, large...)
	s.publish(small...)
	s.answered(small...)
	s.publish(ids("together", 8)...)
	s.underWay(8)
	r.peakBelow(64 * mib)
	s.nothingDropped()
}

// Catches: bodies that are sent one at a time for good after a few larger ones, though several fit; a raised prefetch that does not.
func TestLargeBodiesUseAllSlotsThatFit(t *testing.T) {
	release := make(chan struct{})
	s := newStand(t, func(r testkit.Received) testkit.Action {
		if strings.HasPrefix(r.Key, "together") {
			return testkit.Action{Wait: release}
		}
		return slowly(r)
	})
	defer close(release)
	s.byArgument(3)
	s.publishLarge(s.queue, 15*mib, ids("largest", 3)...)
	s.withoutRaceDetector()
	r := s.start(env{"GOMEMLIMIT": "57MiB", "PREFETCH": "6", "FORWARD_CONCURRENCY": "4"})
	s.answered(ids("largest", 3)...)
	s.publishLarge(s.queue, 3*mib, ids("large", 7)...)
	s.answered(ids("large", 7)...)
	s.publishLarge(s.queue, 3*mib, ids("together", 4)...)
	s.underWay(4)
	r.peakBelow(64 * mib)
	s.nothingDropped()
}

// Catches: a queue that never gets memory, or returns its message again and again, while another is busy.
func TestLargeBodiesOfTwoQueuesTakeTurns(t *testing.T) {
	s := newStand(t, slowly)
	s.byArgument(3)
	other := s.queue + ".other"
	s.declare(other)
	s.publishLarge(s.queue, 9*mib, ids("a", 3)...)
	s.publishLarge(other, 9*mib, ids("b", 3)...)
	s.start(env{"GOMEMLIMIT": "32MiB", "QUEUES": s.queue + "," + other})
	s.postedWhole(9*mib, slices.Concat(ids("a", 3), ids("b", 3))...)
	s.nothingDropped()
}

// Catches: a message posted without its body, or covered by the ack of a later one; others held up by it.
func TestLargeBodyThatNeverFitsIsSetAside(t *testing.T) {
	t.Parallel()
	for _, prefetch := range []string{"1", "16"} {
		t.Run("prefetch "+prefetch, func(t *testing.T) {
			t.Parallel()
			s := newStand(t, nil)
			small := ids("small", 40)
			s.publishLarge(s.queue, 13*mib, "huge")
			s.publish(small...)
			r := s.start(env{"GOMEMLIMIT": "24MiB", "PREFETCH": prefetch, "FORWARD_CONCURRENCY": prefetch})
			s.answered(small...)
			r.waitMetric(`rabbitonce_set_aside{queue="{queue}"}`, 1)
			r.term()
			s.posts("huge", 0)
			s.start()
			s.postedWhole(13*mib, "huge")
			s.settled()
			s.once(append(small, "huge")...)
		})
	}
}

// Catches: a small message that overtakes one for which there is no memory, now or ever.
func TestLargeBodiesKeepTheirOrder(t *testing.T) {
	s := newStand(t, slowly)
	s.singleActive()
	all := ids("m", 8)
	for i, size := range []int{7 * mib, 100, 7 * mib, 100, 7 * mib, 100, 13 * mib, 100} {
		s.publishLarge(s.queue, size, all[i])
	}
	r := s.start(env{"GOMEMLIMIT": "24MiB", "ORDERING": "queue", "PREFETCH": "12"})
	s.answered(all[:6]...)
	r.waitMetric(`rabbitonce_set_aside{queue="{queue}"}`, 1)
	r.term()
	s.posts(all[7], 0)
	s.start(env{"ORDERING": "queue"})
	s.answered(all...)
	s.inOrder(all)
}

// rename gives the queue a short name. With a long one, the broker truncates the errors that reveal its arguments.
func (s *stand) rename(queue string) {
	s.t.Helper()
	s.queue, s.dead = queue, queue+".dead"
	s.declare(s.dead)
}

// These change the broker's max_message_size, and so run in turn on a broker of their own.
func TestLargeMessagesAtTheBrokersLimit(t *testing.T) {
	t.Parallel()
	broker := ownBroker(t, testkit.BrokerOptions{})
	newStand := func(t *testing.T) *stand {
		return newStandOn(t, broker, shared.Redis, func(r testkit.Received) testkit.Action {
			if strings.HasPrefix(r.Key, "bad") {
				return testkit.Action{Status: http.StatusBadRequest}
			}
			return testkit.Action{}
		})
	}
	t.Run("refused dead letters stop nothing and arrive whole later", func(t *testing.T) {
		s := newStand(t)
		s.rename("kept")
		s.redeclare(s.queue, s.client.DeclareSource, amqp.Table{"x-dead-letter-exchange": "missing"}) // a reject would lose them
		bad := ids("bad", 20)
		s.publishNoise(mib/2, bad...)
		s.publish("good")
		s.largestMessage(mib / 4)
		r := s.start(env{"PREFETCH": "16"})
		s.answered("good")
		r.waitMetric(`rabbitonce_set_aside{queue="{queue}"}`, 20)
		s.largestMessage(128 * mib)
		for _, l := range s.letters(len(bad)) {
			if !bytes.Equal(l.Body, noise(l.MessageId, mib/2)) {
				t.Errorf("the dead letter of %s has another body", l.MessageId)
			}
			s.posts(l.MessageId, 1)
		}
		s.settled()
	})
	t.Run("a refused dead letter goes to the dead-letter exchange", func(t *testing.T) {
		s := newStand(t)
		s.rename("rejected")
		s.redeclare(s.queue, s.client.DeclareSource, amqp.Table{"x-dead-letter-exchange": "", "x-dead-letter-routing-key": s.dead})
		s.publishNoise(mib/2, "bad")
		s.largestMessage(mib / 4)
		defer s.largestMessage(128 * mib)
		s.start()
		if l := s.letters(1)[0]; l.Headers["x-first-death-reason"] != "rejected" || !bytes.Equal(l.Body, noise("bad", mib/2)) {
			t.Errorf("the dead letter has %d bytes and the headers %v", len(l.Body), l.Headers)
		}
		s.posts("bad", 1)
	})
	t.Run("a refused dead letter is compressed", func(t *testing.T) { compressedDeadLetter(t, broker) })
}

// Not parallel: under the race detector, copying this body stops the test process for seconds, and other tests' services with it.
func TestLargeBodyOf120MBIsDoneIn200MB(t *testing.T) {
	s := newStandOn(t, ownBroker(t, testkit.BrokerOptions{}), shared.Redis, nil)
	s.largestMessage(128 * mib)
	s.publishLarge(s.queue, 120e6, "huge")
	s.publish("a", "b", "c")
	s.withoutRaceDetector()
	r := s.start(env{"GOMEMLIMIT": "171MiB"})
	s.answered("a", "b", "c")
	s.postedWhole(120e6, "huge")
	r.peakBelow(200e6)
}
