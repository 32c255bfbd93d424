package e2e

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/internal/kit/testkit"
)

// crowded is a process with 6 MiB for large messages. Those of the stand's queue take 5 MiB, and the service defers them.
type crowded struct {
	*stand
	replica *replica
	other   string // a second queue, without ORDERING
	held    []string
	ready   *atomic.Bool // ends the deferrals
}

const crowdSize, crowdedOutSize = 5 * mib, 2 * mib

func newCrowded(t *testing.T, messages int, prepare ...func(*stand)) *crowded {
	c := &crowded{held: ids("held", messages), ready: new(atomic.Bool)}
	c.stand = newStand(t, func(r testkit.Received) testkit.Action {
		if strings.HasPrefix(r.Key, "held") {
			return later(c.ready)(r)
		}
		return testkit.Action{}
	})
	c.other = c.queue + ".other"
	c.declare(c.other)
	for _, f := range prepare {
		f(c.stand)
	}
	c.publishLarge(c.queue, crowdSize/messages, c.held...)
	return c
}

// crowdOut starts the process, and then sends the other queue a large message and small ones.
func (c *crowded) crowdOut(ordering string, then func(*replica)) {
	c.t.Helper()
	own := "QUEUE_" + strings.ToUpper(regexp.MustCompile(`\W`).ReplaceAllString(c.queue, "_"))
	c.withoutRaceDetector()
	c.replica = c.start(env{"GOMEMLIMIT": "12MiB", "QUEUES": c.queue + "," + c.other, "RETRY_HOLD": "1500ms", own + "_ORDERING": ordering})
	c.begun(c.held[0], 1)
	c.replica.waitMetric(`rabbitonce_waiting{queue="{queue}"}`, float64(len(c.held)))
	if then != nil {
		then(c.replica)
	}
	c.publishLarge(c.other, crowdedOutSize, "large")
}

func (c *crowded) finish(ordering string) {
	c.t.Helper()
	c.ready.Store(true)
	c.postedWhole(crowdedOutSize, "large")
	c.answered(c.held...)
	c.replica.waitConsuming()
	var entries []testkit.Entry
	for _, e := range c.service.Journal.Entries() {
		if strings.HasPrefix(e.Key, "held") {
			entries = append(entries, e)
			if size := crowdSize / len(c.held); int(e.BodyLength) != size {
				c.t.Errorf("%s was sent with %d of %d bytes", e.Key, e.BodyLength, size)
			}
		}
	}
	if ordering == "queue" {
		c.inOrderOf(entries, c.held)
	}
	c.onceEach(c.held...)
	c.noLetters()
}

// Catches: messages that only wait, and keep the memory from another queue meanwhile; one that is then sent without its body, out of
// order, or never.
func TestLargeMessagesThatWaitMakeRoom(t *testing.T) {
	t.Parallel()
	for name, given := range map[string]struct {
		ordering string
		messages int
		paused   bool
	}{
		"behind a deferred one": {"queue", 4, false},
		"first of their keys":   {"key:message-id", 2, false},
		"paused":                {"queue", 1, true},
		"unordered":             {"none", 2, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCrowded(t, given.messages)
			if given.paused {
				c.crowdOut(given.ordering, (*replica).pauseAndWait)
			} else {
				c.crowdOut(given.ordering, nil)
			}
			c.answered("large")
			c.ready.Store(true)
			c.replica.resume()
			c.finish(given.ordering)
			samples, err := c.replica.Metrics(c.ctx)
			c.must(err)
			returns, known := samples[fmt.Sprintf(`rabbitonce_deliveries_total{outcome="returned",queue=%q}`, c.queue)]
			if !known || int(returns) > given.messages {
				t.Errorf("%v returns of %d messages (known: %t)", returns, given.messages, known)
			}
		})
	}
}

// Catches: small messages that stop behind a large one; a wait that nothing shows; room that is made at the cost of the delivery limit.
func TestSmallMessagesPassOneThatWaitsForMemory(t *testing.T) {
	t.Parallel()
	c := newCrowded(t, 2, func(s *stand) { s.byPolicy(2) })
	for range 2 { // no return is left
		c.must(c.keep(len(c.held), false).Release())
	}
	c.crowdOut("queue", nil)
	r, holder := c.replica, c.queue+" holds 5.0 MiB"
	r.waitMissing("memory of queue " + c.other + ": no room for 2.0 MiB of the 6.0 MiB for large messages, " + holder)
	r.waitLog("waiting", "queue", c.other, "part", "memory")
	c.must(r.WaitFor(c.ctx, "/", func(code int, page []byte) bool {
		return code == http.StatusOK && holdsAll(string(page), []string{"large message waits for memory", holder})
	}))
	small := ids("small", 40)
	for _, id := range small {
		c.must(c.client.PublishTo(c.ctx, c.other, message(id)))
	}
	c.answered(small...)
	c.outage(2 * time.Second) // by now both would have made room
	c.posts("large", 0)
	c.finish("queue")
	c.nothingDropped()
	r.waitLog("up", "queue", c.other, "part", "memory")
}

// Catches: a prefetch of headers that exceeds the memory; a message that loses its ID with them.
func TestHeadersStayWithinTheMemoryLimit(t *testing.T) {
	t.Parallel()
	release := make(chan struct{})
	s := newStand(t, func(testkit.Received) testkit.Action { return testkit.Action{Wait: release} })
	nested := make([]any, 2000) // 16 kB that take 700 kB when decoded
	for i := range nested {
		nested[i] = amqp.Table{"a": nil}
	}
	all := ids("heavy", 96)
	for i, id := range all {
		m := amqp.Publishing{Headers: amqp.Table{"nested": nested, "x-message-id": id}}
		if i%2 == 0 {
			m.Body = fmt.Append(nil, id)
		}
		s.must(s.client.PublishTo(s.ctx, s.queue, m))
	}
	s.withoutRaceDetector()
	r := s.start(env{"GOMEMLIMIT": "32MiB", "PREFETCH": "96"})
	r.waitStatus("full", func(s status) bool { return strings.Contains(strings.Join(s.Missing, ""), "memory of queue") })
	close(release)
	s.answered(all...)
	r.peakBelow(64 * mib) // the limit is soft, and excludes the program's code
	s.once(all...)
}
