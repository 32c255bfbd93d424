//go:build e2e

package deadletters

import (
	"crypto/rand"
	"maps"
	"slices"
	"strings"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

// retryLoop is a team's own: the queue rejects into a delay queue, which returns each message by its routing key.
type retryLoop struct {
	*fixture.Deployment
	delayQueue, back string
	ids              []string
}

// newRetryLoop has ten messages waiting, each rejected twice. RabbitMQ 4.3 carries that count into the delay queue.
// Its TTL is an hour, so that no message expires during the test.
func newRetryLoop(t *testing.T, byPolicy bool) *retryLoop {
	d := fixture.NewDeployment(t, nil)
	short := "loop-" + rand.Text() // with long names, the broker cuts off the replies that show a queue's arguments
	l := &retryLoop{Deployment: d, delayQueue: short + ".dlq", back: short + ".back", ids: fixture.IDs("a", 10)}
	const key = "order.placed"
	failed := short + ".failed"

	arguments := amqp.Table{"x-delivery-limit": int64(3)}
	if byPolicy {
		d.SetPolicy(l.delayQueue, map[string]any{"message-ttl": 3_600_000, "dead-letter-exchange": l.back})
	} else {
		maps.Copy(arguments, amqp.Table{"x-message-ttl": int64(3_600_000), "x-dead-letter-exchange": l.back})
	}
	d.Must(d.Client.DeclareQuorum(l.delayQueue, arguments))
	d.Redeclare(d.Queue, d.Client.DeclareQuorum, amqp.Table{"x-dead-letter-exchange": failed})

	for exchange, queue := range map[string]string{failed: l.delayQueue, l.back: d.Queue} {
		d.Must(d.Client.DeclareExchange(exchange, "direct"))
		d.Must(d.Client.Bind(queue, key, exchange))
	}
	t.Cleanup(func() { must.Succeed(t, d.Client.Delete(l.delayQueue)) })

	for _, id := range l.ids {
		d.Must(d.Client.Publish(d.Ctx, testkit.Message{Exchange: l.back, RoutingKey: key, Publishing: fixture.Message(id)}))
	}

	channel, _ := d.OpenChannel()
	for range 2 * len(l.ids) {
		delivery := d.Get(channel)
		d.Must(delivery.Reject(!delivery.Redelivered))
	}
	d.WaitDepth(l.delayQueue, len(l.ids))
	return l
}

// lookFiveTimes reads the delay queue with each kind of command, and returns what they warn of.
func (l *retryLoop) lookFiveTimes(settings fixture.Env) (notes string) {
	l.Helper()
	for _, command := range [][]string{
		{"dead-letters", "list", l.Queue},
		{"dead-letters", "groups", l.Queue},
		{"dead-letters", "export", l.Queue},
		{"redrive", l.Queue, "--reason", "conflict"},
		{"redrive", l.Queue, "--dry-run"},
	} {
		got := l.RunCommand(settings, append(command, "--from", l.delayQueue)...)
		must.Equal(l, "exit code of "+strings.Join(command, " "), 0, got.Code)
		notes += got.Notes
	}
	return notes
}

// wantAllBack ends the wait of the messages that are still in the delay queue, and wants each once in the source queue.
// A reject takes the same route as an expiry, and unlike a short TTL does not race with the commands.
func (l *retryLoop) wantAllBack() {
	l.Helper()
	channel, _ := l.OpenChannel()
	l.Until("the delay queue is empty", func() (bool, error) {
		delivery, ok, err := channel.Get(l.delayQueue, false)
		if ok {
			err = delivery.Reject(false)
		}
		return !ok, err
	})

	l.WaitDepth(l.Queue, len(l.ids))
	must.Equal(l, "back in the queue", slices.Sorted(slices.Values(l.ids)), fixture.SortedIDs(l.Drain(l.Queue)))
}

// Catches: a copy, whose routing key the delay queue's dead-letter exchange does not route.
func TestLookingAtADelayQueueKeepsTheWayBack(t *testing.T) {
	t.Parallel()
	for name, byPolicy := range map[string]bool{"arguments": false, "a policy": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newRetryLoop(t, byPolicy)

			notes := l.lookFiveTimes(l.WithPolicies())
			if strings.Contains(notes, "republished") {
				t.Fatalf("the commands made copies:\n%s", notes)
			}
			l.wantAllBack()
		})
	}
}

// Catches: a copy of a message whose route is unknown; a reading that goes on towards the delivery limit.
func TestLookingAtAnUnseenDelayQueueMakesNoCopy(t *testing.T) {
	t.Parallel()
	for name, byPolicy := range map[string]bool{"arguments": false, "a policy": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newRetryLoop(t, byPolicy)

			var last fixture.Result
			for range 3 {
				last = l.RunCommand(nil, "dead-letters", "list", l.Queue, "--from", l.delayQueue)
				must.Omit(t, last.Notes, "republished")
			}
			must.Equal(t, "refused", l.CountsReturns(), last.Code == 1 && strings.Contains(last.Notes, "let rabbitonce read policies"))
			l.wantAllBack()
		})
	}
}

// Catches: copies in silence; a rescue in the manual that does not work.
func TestLookingInRejectModeSaysWhatWasRepublished(t *testing.T) {
	t.Parallel()
	l := newRetryLoop(t, true)

	notes := l.lookFiveTimes(rejecting)
	must.Contain(t, notes, "republished 10 message(s) to the end of "+l.delayQueue, "can read policies")

	l.Must(l.Client.Bind(l.Queue, l.delayQueue, l.back))
	l.wantAllBack()
}
