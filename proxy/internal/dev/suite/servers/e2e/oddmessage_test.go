//go:build e2e

package e2e

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/redis/go-redis/v9"

	"rabbitonce/proxy/internal/dev/kit/fixture"
	"rabbitonce/proxy/internal/dev/kit/testkit"
)

// nested is a header that the AMQP library refuses to decode, with the whole connection; the broker takes it.
func nested(depth int) amqp.Table {
	t := amqp.Table{"end": "x"}
	for range depth {
		t = amqp.Table{"t": t}
	}
	return t
}

// Catches: one message that cannot be decoded taking other queues' connections down, or keeping what is before it in its own queue from being worked on; a status that does not say
// what it is.
func TestHeadersThatCannotBeDecoded(t *testing.T) {
	t.Parallel()
	s := newStand(t, nil)
	other := s.Queue + ".other"
	s.Declare(other)
	before := fixture.IDs("before", 5)
	s.Publish(before...)
	poison := fixture.Message("poison")
	poison.Headers = nested(40)
	s.Must(s.Client.PublishTo(s.Ctx, s.Queue, poison))
	replica := s.start(env{"QUEUES": s.Queue + "," + other})
	replica.WaitMissing("cannot be decoded")
	s.Answered(before...)
	s.Must(s.Client.PublishTo(s.Ctx, other, fixture.Message("elsewhere")))
	s.Answered("elsewhere")
	// The queue resumes once its first message is removed. A new replica need not wait for the next try of the old one.
	replica.Terminate()
	s.Must(s.Client.Purge(s.Queue))
	s.start()
	s.Publish("after")
	s.Answered("after")
	s.Settled()
	s.Once(append(before, "elsewhere", "after")...)
}

// Catches: a dead letter whose headers exceed the broker's frame, tried for ever, and a queue whose whole prefetch waits for such dead
// letters.
func TestDeadLettersAtTheFrameLimit(t *testing.T) {
	t.Parallel()
	s := newStand(t, fixture.ForPrefix("big", testkit.Action{Status: http.StatusBadRequest, Body: []byte(strings.Repeat("why ", 200))}))
	s.start(env{"PREFETCH": "2", "FORWARD_CONCURRENCY": "2"})
	for _, id := range []string{"big-1", "big-2", "big-3"} {
		m := fixture.Message(id)
		m.Headers = amqp.Table{"small": "kept", "large": strings.Repeat("x", 130_900)}
		s.Must(s.Client.PublishTo(s.Ctx, s.Queue, m))
	}
	s.Publish("good")
	s.Answered("good")
	for _, l := range s.DeadLetters(3) {
		s.DeadLettersAre([]amqp.Delivery{l}, l.MessageId, "rejected")
		if l.Headers["small"] != "kept" || l.Headers["large"] != nil || l.Headers["x-rabbitonce-left-out"] != "large" {
			t.Errorf("letter of %s: small %v, left out %v", l.MessageId, l.Headers["small"], l.Headers["x-rabbitonce-left-out"])
		}
	}
	s.Settled()
}

// Catches: one spoilt key taken for a store in trouble, which would hold up every message of the process.
func TestASpoiltKeyHoldsUpItsOwnMessageOnly(t *testing.T) {
	t.Parallel()
	s := newStand(t, nil)
	options, err := redis.ParseURL(s.Redis.URL)
	s.Must(err)
	client := redis.NewClient(options)
	defer func() { s.Must(client.Close()) }()
	key := s.Queue + "://" + s.Queue + ":spoilt" // DEDUP_PREFIX is the queue's name
	s.Must(client.Set(s.Ctx, key, "garbage", 0).Err())
	replica := s.start(env{"RETRY_HOLD": "200ms", "RETRY_BACKOFF": "1s"})
	s.Publish("spoilt")
	replica.WaitLog("a message cannot be claimed", "id", "spoilt")
	good := fixture.IDs("good", 50)
	s.Publish(good...)
	s.Answered(good...)
	s.Must(client.Del(s.Ctx, key).Err())
	s.Answered("spoilt")
	s.Settled()
	s.Once(append(good, "spoilt")...)
	s.NoDeadLetters()
}

// Catches: headers dropped and wait queues unused although the frame has room; a first copy made for the default frame size; a copy
// that outgrows the frame with what the broker adds.
func TestHeadersInTheSmallestFrame(t *testing.T) {
	t.Parallel()
	s := newStand(t, func(r testkit.Received) testkit.Action {
		if r.Number == 1 {
			return testkit.Action{Status: http.StatusInternalServerError}
		}
		return testkit.Action{Status: http.StatusBadRequest}
	})
	frame := 8192 // the minimum since RabbitMQ 4.1
	if brokerVersion(t) < 401 {
		frame = 4096
	}
	spare := map[string]int{}
	for n := 200; n <= 1400; n += 40 {
		m := fixture.Message(fmt.Sprint("spare-", n))
		m.Headers, spare[m.MessageId] = amqp.Table{"tenant": "a", "large": strings.Repeat("x", frame-n)}, n
		s.Must(s.Client.PublishTo(s.Ctx, s.Queue, m))
	}
	replica := s.start(s.disguised(tuning(defaultFrameMax, 60), tuning(uint32(frame), 60)), env{"RETRY_HOLD": "200ms", "RETRY_BACKOFF": "1s"})
	for _, l := range s.DeadLetters(len(spare)) {
		kept, listed := l.Headers["large"] != nil, l.Headers["x-rabbitonce-left-out"] == "large"
		if l.Headers["tenant"] != "a" || kept == listed || kept && spare[l.MessageId] == 200 || !kept && spare[l.MessageId] > 900 {
			t.Errorf("%s: tenant %v, left out %v", l.MessageId, l.Headers["tenant"], l.Headers["x-rabbitonce-left-out"])
		}
	}
	replica.waitSettled("parked", 1)
	replica.undisturbed(s.Queue)
}
