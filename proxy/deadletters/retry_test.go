package deadletters_test

import (
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/deadletters/redrive"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/world"
)

// waysToPutBack are the two commands that put all dead letters back.
var waysToPutBack = map[string]func(*world.World, operator) error{
	"redrive": func(w *world.World, o operator) error {
		_, err := w.Redrive(redrive.Options{From: o.DeadLetterQueue()})
		return err
	},
	"retry": func(_ *world.World, o operator) error {
		_, err := o.Retry(o.t.Context(), o.names(), 0, nil)
		return err
	},
}

func TestOnlyRetrySendsEqualCopiesOnce(t *testing.T) {
	for name, sent := range map[string]int{"redrive": 2, "retry": 1} {
		world.RunCase(t, name, world.Options{}, func(t *testing.T, w *world.World) {
			w.Declare(world.DeadLetterQueue, nil)
			for range 2 {
				w.PublishTo(world.DeadLetterQueue, stored(0, "a", "", amqp.Table{"x-rabbitonce-dead-id": "0011223344556677"}))
			}

			must.Succeed(t, waysToPutBack[name](w, newOperator(t, w, "operator")))

			w.WantQueue(world.Queue, sent, 0)
			w.WantQueue(world.DeadLetterQueue, 0, 0)
		})
	}
}

func TestRetryGivesTheCautionsOfRedrive(t *testing.T) {
	for name, tc := range map[string]struct {
		reason  string
		headers amqp.Table
		want    []string
	}{
		"unknown outcome": {reason: "unknown-outcome", want: []string{"unknown outcome: 1"}},
		"conflict":        {reason: "conflict", want: []string{"conflict: 1"}},
		"expired record": {
			reason:  "unknown-outcome",
			headers: amqp.Table{"x-rabbitonce-dead-at": "1990-01-01T00:00:00Z"},
			want:    []string{"unknown outcome: 1", "older than their records: 1"},
		},
		"headers left out": {
			headers: amqp.Table{"x-rabbitonce-left-out": "trace"},
			want:    []string{"missing headers"},
		},
	} {
		world.RunCase(t, name, world.Options{}, func(t *testing.T, w *world.World) {
			w.Declare(world.DeadLetterQueue, nil)
			w.PublishTo(world.DeadLetterQueue, stored(0, "a", tc.reason, tc.headers))
			o := newOperator(t, w, "operator")

			result, err := o.Retry(t.Context(), o.names(), 0, nil)

			must.Succeed(t, err)
			w.Want("notes", len(result.Notes), len(tc.want))
			must.Contain(t, strings.Join(result.Notes, "\n"), tc.want...)
		})
	}
}

func TestAMessageThatWasJustRejectedIsProcessedWhenPutBack(t *testing.T) {
	options := world.Options{
		Environ:   []string{"DEADLETTER_MODE=reject", world.RetryUnknown, "FORWARD_BRAKE_AFTER=0"},
		Arguments: amqp.Table{"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "failed"},
	}

	for name, putBack := range waysToPutBack {
		world.RunCase(t, name, options, func(t *testing.T, w *world.World) {
			w.Declare("failed", nil)
			cfg := w.Config("operator")
			cfg.Queues[0].DeadLetterQueue = "failed"

			w.Handle(world.Always(world.Reply{Status: 422}))
			w.Start("first")
			w.Until(10*time.Second + 800*time.Millisecond)
			w.Publish("a")
			time.Sleep(100 * time.Millisecond)
			w.WantQueue("failed", 1, 0)

			w.Handle(world.Always(world.Reply{Status: 200}))
			must.Succeed(t, putBack(w, operatorWith(t, w, cfg)))
			time.Sleep(time.Minute)

			w.Want("processed", len(processed(w)), 1)
			w.WantQueue("failed", 0, 0)
		})
	}
}
