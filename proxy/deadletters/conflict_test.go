package deadletters_test

import (
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/deadletters"
	"rabbitonce/proxy/output"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/world"
)

// publishInTurn lets each message settle before the next.
func publishInTurn(w *world.World, messages ...amqp.Publishing) {
	for _, m := range messages {
		w.PublishTo(world.Queue, m)
		time.Sleep(5 * time.Minute)
	}
}

func TestEditAsksForAResendOfACorrectedMessage(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		w.Handle(rejectBad)
		w.Start("replica")
		o := newOperator(t, w, "operator")

		publishInTurn(w, message("a", "bad"))
		_, err := o.edit("good")
		must.Succeed(t, err)
		time.Sleep(time.Minute)

		publishInTurn(w, message("a", "bad"))
		_, err = o.edit("good")
		wantError[deadletters.UnconfirmedError](t, err, "nothing was sent")
		must.Contain(t, strings.Join(o.show().Edit.Risks, " "), "succeeded at 2000-01-01T00:05:", "a correction")

		time.Sleep(time.Minute)
		w.Want("processed", processed(w), []string{"a good"})
		w.WantFinished("a conflict")
	})
}

// One copy was rejected before the other event took its ID, and one is a conflict. The other event's unknown outcome concerns neither.
func TestCopiesOfAnOvertakenEventGetOneNewID(t *testing.T) {
	world.Run(t, world.Options{}.With(world.RetryUnknown), func(t *testing.T, w *world.World) {
		w.Script("a", world.Reply{Status: 422}, world.Reply{Drop: true}, world.Reply{Status: 200})
		w.Start("replica")
		publishInTurn(w, message("a", "paid"), message("a", "shipped"), message("a", "paid"))

		o := newOperator(t, w, "operator")
		newID := o.show("reason=conflict").Edit.NewID
		for _, reason := range []string{"reason=rejected", "reason=conflict"} {
			_, err := o.Edit(t.Context(), o.only(reason), deadletters.Correction{Confirmed: true}, nil)
			must.Succeed(t, err)
		}

		time.Sleep(time.Minute)
		w.Want("processed", processed(w), []string{"a shipped", newID + " paid"})
		w.WantFinished()
	})
}

func TestAnOvertakenUnknownOutcomeCannotBeEdited(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		fill(w, "quorum", 1, "unknown-outcome")
		w.Start("replica")
		publishInTurn(w, message("a-0", "another body"))

		o := newOperator(t, w, "operator")
		_, err := o.Edit(t.Context(), o.only(), deadletters.Correction{Confirmed: true}, nil)
		wantError[output.RefusedError](t, err, "an outcome was unknown")
		w.WantFinished("a-0 unknown-outcome")
	})
}

func TestEditNamesTheValueThatANewIDOverwrites(t *testing.T) {
	for name, c := range map[string]struct{ from, reason, old string }{
		"part of a combined ID": {"json:/order+json:/status", "conflict", `"paid"`},
		"header":                {"json:/order+header:event", "conflict", "created"},
		"correlation ID":        {"correlation-id", "conflict", "request-1"},
		"no valid ID":           {"json:/customer", "missing-id", `{"n":1}`},
		"null":                  {"json:/id", "missing-id", ""},
		"absent header":         {"header:id", "missing-id", ""},
	} {
		world.RunCase(t, name, world.Options{Environ: []string{"DEDUP_ID_FROM=" + c.from}}, func(t *testing.T, w *world.World) {
			fill(w, "quorum", 0, "")
			m := stored(0, "", c.reason, amqp.Table{"event": []byte("created")})
			m.CorrelationId = "request-1"
			m.Body = []byte(`{"order":7,"status":"paid","customer":{"n":1},"id":null}`)
			w.PublishTo(world.DeadLetterQueue, m)

			o := newOperator(t, w, "operator")
			rule := o.show().Edit
			_, err := o.Edit(t.Context(), o.only(), deadletters.Correction{}, nil)
			if c.old == "" {
				must.Succeed(t, err)
				return
			}

			wantError[deadletters.UnconfirmedError](t, err, "nothing was sent")
			must.Contain(t, strings.Join(rule.Risks, " "), rule.NewID+`" instead of `+c.old+".")
			w.WantQueue(world.Queue, 0, 0)
		})
	}
}
