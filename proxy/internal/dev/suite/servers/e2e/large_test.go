//go:build e2e

package e2e

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/internal/dev/kit/fixture"
	"rabbitonce/proxy/internal/dev/kit/testkit"
)

const mib = 1 << 20

func largeBody(id string, size int) []byte { return bytes.Repeat([]byte(id+" "), size/len(id))[:size] }

// publishLarge holds up all quorum queues of the broker, which share one log. Tests that move more than 30 MiB of such bodies are
// therefore not parallel: the others would wait seconds for a new queue.
func (s *stand) publishLarge(queue string, size int, ids ...string) {
	s.Helper()
	for _, id := range ids {
		m := fixture.Message(id)
		m.Body = largeBody(id, size)
		s.Must(s.Client.PublishTo(s.Ctx, queue, m))
	}
}

func (s *stand) postedWhole(size int, ids ...string) {
	s.Helper()
	s.Answered(ids...)
	for _, id := range ids {
		if e := s.Posts(id, 1)[0]; e.BodySHA256 != fmt.Sprintf("%x", sha256.Sum256(largeBody(id, size))) {
			s.Errorf("the body of %s was changed: %d bytes of %d", id, e.BodyLength, size)
		}
	}
}

func slowly(testkit.Received) testkit.Action { return testkit.Action{Delay: 200 * time.Millisecond} }

// slowlyUnlessTogether holds the requests whose IDs begin with "together" until release is closed.
func slowlyUnlessTogether(release chan struct{}) func(testkit.Received) testkit.Action {
	return func(r testkit.Received) testkit.Action {
		if strings.HasPrefix(r.Key, "together") {
			return testkit.Action{Wait: release}
		}
		return slowly(r)
	}
}

// Catches: a prefetch of bodies that exceeds the memory; one returned until the broker drops it; a prefetch that stays low.
func TestLargeBodiesStayWithinTheMemoryLimit(t *testing.T) {
	release := make(chan struct{})
	s := newStand(t, slowlyUnlessTogether(release))
	defer close(release)
	s.byArgument(3)
	large, small := fixture.IDs("large", 16), fixture.IDs("small", 40)
	s.publishLarge(s.Queue, 6*mib, large...)
	s.withoutRaceDetector()
	r := s.start(env{"GOMEMLIMIT": "57MiB", "PREFETCH": "16", "FORWARD_CONCURRENCY": "8"})
	s.postedWhole(6*mib, large...)
	s.Publish(small...)
	s.Answered(small...)
	s.Publish(fixture.IDs("together", 8)...)
	s.PostsBegun(8)
	r.peakBelow(64 * mib)
	s.nothingDropped()
}

// Catches: bodies that are sent one at a time for good after a few larger ones, though several fit; a raised prefetch that does not.
func TestLargeBodiesUseAllSlotsThatFit(t *testing.T) {
	release := make(chan struct{})
	s := newStand(t, slowlyUnlessTogether(release))
	defer close(release)
	s.byArgument(3)
	s.publishLarge(s.Queue, 15*mib, fixture.IDs("largest", 3)...)
	s.withoutRaceDetector()
	r := s.start(env{"GOMEMLIMIT": "57MiB", "PREFETCH": "6", "FORWARD_CONCURRENCY": "4"})
	s.Answered(fixture.IDs("largest", 3)...)
	s.publishLarge(s.Queue, 3*mib, fixture.IDs("large", 7)...)
	s.Answered(fixture.IDs("large", 7)...)
	s.publishLarge(s.Queue, 3*mib, fixture.IDs("together", 4)...)
	s.PostsBegun(4)
	r.peakBelow(64 * mib)
	s.nothingDropped()
}

// rename gives the queue a short name. With a long one, the broker truncates the errors that reveal its arguments.
func (s *stand) rename(queue string) {
	s.Helper()
	s.Queue, s.Dead = queue, queue+".dead"
	s.Declare(s.Dead)
}

// These change the broker's max_message_size, and so run in turn on a broker of their own.
func TestLargeMessagesAtTheBrokersLimit(t *testing.T) {
	t.Parallel()
	broker := ownBroker(t, testkit.BrokerOptions{})
	newStand := func(t *testing.T) *stand {
		return newStandOn(t, broker, shared.Redis, fixture.ForPrefix("bad", testkit.Action{Status: http.StatusBadRequest}))
	}
	t.Run("refused dead letters stop nothing and arrive whole later", func(t *testing.T) {
		s := newStand(t)
		s.rename("kept")
		s.redeclare(s.Queue, s.Client.DeclareSource, amqp.Table{"x-dead-letter-exchange": "missing"}) // a reject would lose them
		bad := fixture.IDs("bad", 20)
		s.publishNoise(mib/2, bad...)
		s.Publish("bad but small", "good")
		s.largestMessage(mib / 4)
		r := s.start(env{"PREFETCH": "16"})
		s.Answered("good")
		s.DeadLetter("bad but small", "rejected")
		r.WaitMissing("message size")
		r.WaitMetric(`rabbitonce_set_aside{queue="{queue}"}`, 20)
		s.largestMessage(128 * mib)
		for _, l := range s.DeadLetters(len(bad)) {
			if !bytes.Equal(l.Body, noise(l.MessageId, mib/2)) {
				t.Errorf("the dead letter of %s has another body", l.MessageId)
			}
			s.Posts(l.MessageId, 1)
		}
		s.Settled()
	})
	t.Run("a refused dead letter goes to the dead-letter exchange", func(t *testing.T) {
		s := newStand(t)
		s.rename("rejected")
		s.redeclare(s.Queue, s.Client.DeclareSource, amqp.Table{"x-dead-letter-exchange": "", "x-dead-letter-routing-key": s.Dead})
		s.publishNoise(mib/2, "bad")
		s.largestMessage(mib / 4)
		defer s.largestMessage(128 * mib)
		s.start()
		if l := s.DeadLetters(1)[0]; l.Headers["x-first-death-reason"] != "rejected" || !bytes.Equal(l.Body, noise("bad", mib/2)) {
			t.Errorf("the dead letter has %d bytes and the headers %v", len(l.Body), l.Headers)
		}
		s.Posts("bad", 1)
	})
	t.Run("a refused dead letter is compressed", func(t *testing.T) { compressedDeadLetter(t, broker) })
	t.Run("a body of 120 MB is done in 200 MB", func(t *testing.T) {
		s := newStand(t)
		s.largestMessage(128 * mib)
		s.publishLarge(s.Queue, 120e6, "huge")
		s.Publish("a", "b", "c")
		s.withoutRaceDetector()
		r := s.start(env{"GOMEMLIMIT": "171MiB"})
		s.Answered("a", "b", "c")
		s.postedWhole(120e6, "huge")
		r.peakBelow(200e6)
	})
}

// largestMessage sets how many bytes a message may have on channels that are opened from now on. RabbitMQ 4 keeps a copy of the setting.
func (s *stand) largestMessage(bytes int) {
	s.Helper()
	s.ctl("eval", fmt.Sprintf("application:set_env(rabbit, max_message_size, %[1]d), persistent_term:put(max_message_size, %[1]d).", bytes))
}

// Catches: a prefetch of headers that exceeds the memory; a message that loses its ID with them.
func TestHeadersStayWithinTheMemoryLimit(t *testing.T) {
	t.Parallel()
	release := make(chan struct{})
	s := newStand(t, fixture.Always(testkit.Action{Wait: release}))
	nested := make([]any, 2000) // 16 kB that take 700 kB when decoded
	for i := range nested {
		nested[i] = amqp.Table{"a": nil}
	}
	all := fixture.IDs("heavy", 96)
	for i, id := range all {
		m := amqp.Publishing{Headers: amqp.Table{"nested": nested, "x-message-id": id}}
		if i%2 == 0 {
			m.Body = fmt.Append(nil, id)
		}
		s.Must(s.Client.PublishTo(s.Ctx, s.Queue, m))
	}
	s.withoutRaceDetector()
	r := s.start(env{"GOMEMLIMIT": "32MiB", "PREFETCH": "96"})
	r.WaitStatus("full", func(s fixture.Status) bool { return strings.Contains(strings.Join(s.Missing, ""), "memory of queue") })
	close(release)
	s.Answered(all...)
	r.peakBelow(64 * mib) // the limit is soft, and excludes the program's code
	s.Once(all...)
}

// withoutRaceDetector is for replicas whose memory or speed a test judges: the detector multiplies both costs.
func (s *stand) withoutRaceDetector() { s.Binary = shared.Plain }

// peakBelow judges the largest resident set so far.
func (r *replica) peakBelow(limit int) {
	t := r.stand.T
	t.Helper()
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", r.PID()))
	r.stand.Must(err)
	_, rest, _ := strings.Cut(string(text), "VmHWM:")
	var kib int
	if _, err := fmt.Sscan(rest, &kib); err != nil || kib<<10 > limit {
		t.Errorf("the peak is above %d MiB (%v)", limit/mib, err)
	}
	t.Logf("peak: %d MiB", kib>>10)
}
