//go:build e2e

package broker

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/testkit"
)

// Catches: one message that cannot be decoded taking other queues' connections down, or keeping what is before it in its own queue from being worked on; a status that does not say
// what it is.
func TestHeadersThatCannotBeDecoded(t *testing.T) {
	t.Parallel()
	d := fixture.NewDeployment(t, nil)
	other := d.Queue + ".other"
	d.Declare(other)
	before := fixture.IDs("before", 5)
	d.Publish(before...)
	poison := fixture.Message("poison")
	poison.Headers = fixture.NestedHeaders(40)
	d.Must(d.Client.PublishTo(d.Ctx, d.Queue, poison))
	replica := d.Start(fixture.Env{"QUEUES": d.Queue + "," + other})
	replica.WaitMissing("cannot be decoded")
	d.Answered(before...)
	d.Must(d.Client.PublishTo(d.Ctx, other, fixture.Message("elsewhere")))
	d.Answered("elsewhere")
	// The queue resumes once its first message is removed. A new replica need not wait for the next try of the old one.
	replica.Terminate()
	d.Must(d.Client.Purge(d.Queue))
	d.Start()
	d.Publish("after")
	d.Answered("after")
	d.Settled()
	d.Once(append(before, "elsewhere", "after")...)
}

// Catches: a dead letter whose headers exceed the broker's frame, tried for ever, and a queue whose whole prefetch waits for such dead
// letters.
func TestDeadLettersAtTheFrameLimit(t *testing.T) {
	t.Parallel()
	d := fixture.NewDeployment(t, fixture.ForPrefix("big", testkit.Action{Status: http.StatusBadRequest, Body: []byte(strings.Repeat("why ", 200))}))
	d.Start(fixture.Env{"PREFETCH": "2", "FORWARD_CONCURRENCY": "2"}).WarmUp()
	for _, id := range []string{"big-1", "big-2", "big-3"} {
		m := fixture.Message(id)
		m.Headers = amqp.Table{"small": "kept", "large": strings.Repeat("x", 130_900)}
		d.Must(d.Client.PublishTo(d.Ctx, d.Queue, m))
	}
	d.Publish("good")
	d.Answered("good")
	for _, l := range d.DeadLetters(3) {
		d.DeadLettersAre([]amqp.Delivery{l}, l.MessageId, "rejected")
		if l.Headers["small"] != "kept" || l.Headers["large"] != nil || l.Headers["x-rabbitonce-left-out"] != "large" {
			t.Errorf("letter of %s: small %v, left out %v", l.MessageId, l.Headers["small"], l.Headers["x-rabbitonce-left-out"])
		}
	}
	d.Settled()
}

// Catches: headers dropped and wait queues unused although the frame has room; a first copy made for the default frame size; a copy
// that outgrows the frame with what the broker adds.
func TestHeadersInTheSmallestFrame(t *testing.T) {
	t.Parallel()
	d := fixture.NewDeployment(t, func(r testkit.Received) testkit.Action {
		if r.Number == 1 {
			return testkit.Action{Status: http.StatusInternalServerError}
		}
		return testkit.Action{Status: http.StatusBadRequest}
	})
	d.Defaults = fixture.Retry500

	frame := 8192 // the minimum since RabbitMQ 4.1
	if fixture.BrokerVersion(t) < 401 {
		frame = 4096
	}
	spare := map[string]int{}
	for n := 200; n <= 1400; n += 40 {
		m := fixture.Message(fmt.Sprint("spare-", n))
		m.Headers, spare[m.MessageId] = amqp.Table{"tenant": "a", "large": strings.Repeat("x", frame-n)}, n
		d.Must(d.Client.PublishTo(d.Ctx, d.Queue, m))
	}
	noBrake := d.WithoutBrake("a message of each size must fail twice, and they are more than the brake allows in a row")
	replica := d.Start(noBrake, disguised(d, tuning(defaultFrameMax, 60), tuning(uint32(frame), 60)), fixture.Env{"RETRY_HOLD": "200ms", "RETRY_BACKOFF": "1s"})
	for _, l := range d.DeadLetters(len(spare)) {
		kept, listed := l.Headers["large"] != nil, l.Headers["x-rabbitonce-left-out"] == "large"
		if l.Headers["tenant"] != "a" || kept == listed || kept && spare[l.MessageId] == 200 || !kept && spare[l.MessageId] > 900 {
			t.Errorf("%s: tenant %v, left out %v", l.MessageId, l.Headers["tenant"], l.Headers["x-rabbitonce-left-out"])
		}
	}
	replica.WaitSettled("parked", 1)
	replica.WantUndisturbed(d.Queue)
}
