package deadletters_test

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/dedup"
	"rabbitonce/proxy/deadletters"
	"rabbitonce/proxy/deadletters/letter"
	"rabbitonce/proxy/output"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/world"
)

var deadAtUnknown = world.Options{Environ: []string{"FORWARD_ON_UNKNOWN=deadletter"}}

func TestDoneRecordsTheSuccess(t *testing.T) {
	world.Run(t, deadAtUnknown, func(t *testing.T, w *world.World) {
		w.Script("a", world.Reply{Drop: true})
		w.Script("b", world.Reply{Status: 400})
		w.Start("replica")
		w.Publish("a", "b")
		w.Until(5 * time.Minute)
		w.PublishTo(world.Queue, message("a", "another body"))
		w.Until(6 * time.Minute)
		o := newOperator(t, w, "operator")
		shown := o.show("reason=unknown-outcome")
		w.Want("the record and the actions", []any{shown.Record.State, shown.CanBeDone, o.show("id=b").CanBeDone}, []any{"dead", true, false})
		result, err := o.MarkDone(t.Context(), o.names(), nil, nil)
		wantError[output.RefusedError](t, err, "stays")
		w.Want("changed and refused", []int{result.Changed, result.Refused}, []int{1, 2})
		w.WantRecord("a", dedup.StateDone)
		w.Publish("a")
		w.Until(10 * time.Minute)
		w.WantRequests("a #1 unanswered", "b #1 400")
		w.WantFinished("a conflict", "b rejected")
	})
}

func TestEditIsRefusedAfterAnyUnknownOutcome(t *testing.T) {
	for name, options := range map[string]world.Options{"the last": deadAtUnknown, "an earlier one": {}} {
		world.RunCase(t, name, options, func(t *testing.T, w *world.World) {
			w.Script("a", world.Reply{Drop: true}, world.Reply{Status: 400})
			w.Start("replica")
			w.Publish("a")
			w.Until(10 * time.Minute)
			o, requests := newOperator(t, w, "operator"), len(w.Requests())
			w.WantText("the rule", o.show().Edit.Refusal, "an outcome was unknown", "mark it as done")
			_, err := o.edit("new")
			wantError[output.RefusedError](t, err, "an outcome was unknown")
			_, err = o.MarkDone(t.Context(), o.names(), nil, nil)
			must.Succeed(t, err)
			w.Until(20 * time.Minute)
			w.Want("requests", len(w.Requests()), requests)
			w.WantFinished()
		})
	}
}

func TestEditIsRefusedWhenADuplicateHasSucceeded(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		fill(w, "quorum", 1, "")
		w.Start("replica")
		w.Publish("a-0")
		w.Until(time.Minute)
		_, err := newOperator(t, w, "operator").edit("new")
		wantError[output.RefusedError](t, err, "has succeeded")
		w.WantFinished("a-0 rejected")
	})
}

// The first record has expired, and a copy of the conflict was retried.
func TestEditIsRefusedWhenAConflictHasSucceeded(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		fill(w, "quorum", 1, "conflict")
		w.Start("replica")
		w.Publish("a-0")
		w.Until(time.Minute)
		o := newOperator(t, w, "operator")
		_, err := o.Edit(t.Context(), o.only(), deadletters.Correction{Confirmed: true}, nil)
		wantError[output.RefusedError](t, err, "has succeeded")
		w.Until(2 * time.Minute)
		w.WantOnce("a-0")
	})
}

func TestEditCautionsWhereNoRecordCanShowAnUnknownOutcome(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		fill(w, "quorum", 0, "")
		w.PublishTo(world.DeadLetterQueue, stored(0, "old", "", nil), stored(1, "", "", amqp.Table{"x-rabbitonce-attempts": int64(2)}))
		w.Until(97 * time.Hour)
		o := newOperator(t, w, "operator")
		for name := range o.names() {
			shown, err := o.Show(t.Context(), name, nil)
			must.Succeed(t, err)
			w.WantText("the caution for "+shown.ID, shown.Edit.Caution, "may have had an unknown outcome")
		}
	})
}

// The replica died before it could delete the record, which would make the new body a conflict.
func TestEditDeletesADeadRecord(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		w.Handle(rejectBad)
		first := w.Start("first")
		w.PublishTo(world.Queue, message("a", "bad"))
		w.Until(2500 * time.Millisecond)
		first.Kill()
		w.WantRecord("a", dedup.StateDead)
		w.Start("second")
		_, err := newOperator(t, w, "operator").edit("good")
		must.Succeed(t, err)
		w.Until(time.Minute)
		w.Want("processed", processed(w), []string{"a good"})
		w.WantFinished()
	})
}

func TestEditChecksAndPacksTheBody(t *testing.T) {
	world.RunCase(t, "checks", world.Options{Environ: []string{"DEDUP_ID_FROM=json:/id"}}, func(t *testing.T, w *world.World) {
		fill(w, "quorum", 0, "")
		m := stored(0, "", "", nil)
		m.Body = []byte(`{"id":"a"}`)
		w.PublishTo(world.DeadLetterQueue, m)
		o := newOperator(t, w, "operator")
		_, err := o.edit(`{"id":"a",}`)
		wantError[output.UsageError](t, err, "the new one is not")
		_, err = o.edit(`{"id":"b"}`)
		wantError[output.UsageError](t, err, "changes the ID from a to b")
		w.WantQueue(world.DeadLetterQueue, 1, 0)
		w.WantQueue(world.Queue, 0, 0)
	})
	world.RunCase(t, "packs", world.Options{}, func(t *testing.T, w *world.World) {
		fill(w, "quorum", 0, "")
		var packed bytes.Buffer
		z := gzip.NewWriter(&packed)
		_, _ = z.Write([]byte("old"))
		must.Succeed(t, z.Close())
		m := stored(0, "a", "", nil)
		m.Body, m.ContentEncoding = packed.Bytes(), "gzip"
		w.PublishTo(world.DeadLetterQueue, m)
		w.Start("replica")
		_, err := newOperator(t, w, "operator").edit("new", "text=old")
		must.Succeed(t, err)
		w.Until(time.Minute)
		r, err := gzip.NewReader(strings.NewReader(w.Requests()[0].Body))
		must.Succeed(t, err)
		body, _ := io.ReadAll(r)
		w.Want("the body", string(body), "new")
	})
}

func TestEditSendsUnderANewIDOnce(t *testing.T) {
	for name, c := range map[string]struct{ from, first, body, place, want string }{
		"missing, property":  {"message-id,header:x", "", "b", "message-id", "b"},
		"missing, header":    {"header:a+b", "", "b", "header:a+b", "b"},
		"missing, member":    {"json:/o/id", "", `{ "n": 1.0 }`, "json:/o/id", `{"o":{"id":"NEW"}, "n": 1.0 }`},
		"missing, empty":     {"json:/id", "", `{ }`, "json:/id", `{"id":"NEW" }`},
		"missing, fallback":  {"json:/id,correlation-id", "", "b", "correlation-id", "b"},
		"conflict":           {"json:/id", `{"id":7}`, `{"n":2, "id":7}`, "json:/id", `{"n":2, "id":"NEW"}`},
		"conflict, combined": {"json:/shop+json:/n", `{"shop":1,"n":2}`, `{"n":2,"shop":1}`, "json:/n", `{"n":"NEW","shop":1}`},
	} {
		world.RunCase(t, name, world.Options{Environ: []string{"DEDUP_ID_FROM=" + c.from}}, func(t *testing.T, w *world.World) {
			w.Start("replica")
			if c.first != "" {
				w.PublishTo(world.Queue, message("", c.first))
			}
			w.Until(time.Second)
			w.PublishTo(world.Queue, message("", c.body))
			w.Until(time.Minute)
			o, saved, before := newOperator(t, w, "operator"), new(bytes.Buffer), len(processed(w))
			rule := o.show().Edit
			_, _, err := o.Export(t.Context(), letter.Selector{}, saved, nil)
			must.Succeed(t, err)
			edited, err := o.Edit(t.Context(), o.only(), deadletters.Correction{Confirmed: c.first != ""}, nil)
			must.Succeed(t, err)
			if c.first == "" {
				_, err = o.Import(t.Context(), saved, nil)
				must.Succeed(t, err)
			} else {
				w.PublishTo(world.Queue, message("", c.body)) // its publisher repeats it
			}
			w.Until(2 * time.Minute)
			_, err = o.Edit(t.Context(), o.only(), deadletters.Correction{Confirmed: c.first != ""}, nil)
			must.Succeed(t, err)
			w.Until(3 * time.Minute)
			w.Want("the place", rule.Place, c.place)
			w.WantText("the ID", edited.ID, rule.NewID)
			w.Want("requests", len(w.Requests()), before+1)
			w.Want("the body", w.Requests()[before].Body, strings.ReplaceAll(c.want, "NEW", rule.NewID))
			w.WantFinished()
		})
	}
}

func TestEditSaysWhenANewIDHasNoPlace(t *testing.T) {
	world.Run(t, world.Options{Environ: []string{"DEDUP_ID_FROM=json:/id"}}, func(t *testing.T, w *world.World) {
		fill(w, "quorum", 1, "missing-id")
		w.Start("replica")
		o := newOperator(t, w, "operator")
		_, err := o.edit("no JSON")
		wantError[output.RefusedError](t, err, "Write a new ID into the body")
		_, err = o.edit(`{"id":"mine"}`)
		must.Succeed(t, err)
		w.Until(time.Minute)
		w.WantOnce("mine")
	})
}

// Without an ID nothing detects a duplicate. But the broker's dead letters of one second can be different messages.
func TestRetrySendsOneOfEqualCopies(t *testing.T) {
	world.Run(t, world.Options{Environ: []string{"DEDUP_ON_MISSING_ID=forward"}}, func(t *testing.T, w *world.World) {
		fill(w, "quorum", 0, "")
		twin := message("", "twin")
		twin.Headers = amqp.Table{"x-death": []any{amqp.Table{"queue": world.Queue, "reason": "expired", "time": time.Unix(1000, 0)}}}
		w.PublishTo(world.DeadLetterQueue, stored(0, "", "", nil), twin, stored(0, "", "", nil), twin)
		o := newOperator(t, w, "operator")
		result, err := o.Retry(t.Context(), o.names(), 0, nil)
		w.Want("the result", []any{result.Changed, len(result.Notes), err}, []any{3, 1, nil})
		w.WantQueue(world.Queue, 3, 0)
		w.WantDeadLetters()
	})
}

func TestDiscardLeavesATwinWithOtherHeaders(t *testing.T) {
	world.Run(t, world.Options{Environ: []string{"DEDUP_ON_MISSING_ID=forward"}}, func(t *testing.T, w *world.World) {
		fill(w, "quorum", 0, "")
		for _, tenant := range []string{"north", "south"} {
			twin := message("", "twin")
			twin.Headers = amqp.Table{
				"tenant": tenant, "x-death": []any{amqp.Table{"queue": world.Queue, "reason": "expired", "time": time.Unix(1000, 0)}},
			}
			w.PublishTo(world.DeadLetterQueue, twin)
		}
		o := newOperator(t, w, "operator")
		south := o.only("text=south")
		_, err := o.Discard(t.Context(), o.names("text=north"), nil, nil)
		must.Succeed(t, err)
		w.Want("what is left", o.only(), south)
	})
}

func TestDiscardNeedsItsBackup(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		fill(w, "quorum", 3, "")
		o := newOperator(t, w, "operator")
		_, err := o.Discard(t.Context(), o.names(), &memoryBackup{err: errors.New("disk full")}, nil)
		w.WantText("the error", output.ErrText(err), "nothing was discarded", "disk full")
		_, err = o.Discard(t.Context(), nil, nil, nil)
		must.Succeed(t, err)
		w.WantQueue(world.DeadLetterQueue, 3, 0)
	})
}

func TestImportRestoresAndCanBeRepeated(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		fill(w, "quorum", 5, "")
		o, backup := newOperator(t, w, "operator"), new(memoryBackup)
		before := o.list()
		_, err := o.Discard(t.Context(), o.names(), backup, nil)
		must.Succeed(t, err)
		w.Broker.Delete(world.DeadLetterQueue)
		lines := strings.SplitAfter(backup.synced, "\n")
		result, err := o.Import(t.Context(), strings.NewReader(lines[0]+lines[1]+lines[2][:40]), nil)
		wantError[output.UsageError](t, err, "line 3 is not")
		w.Want("before the error", result, deadletters.Imported{Imported: 2})
		_, err = o.Import(t.Context(), strings.NewReader(strings.ReplaceAll(lines[4], "orders", "billing")), nil)
		wantError[output.UsageError](t, err, `of the queue "billing"`)
		result, err = o.Import(t.Context(), strings.NewReader(backup.synced), nil)
		w.Want("the repeat", []any{result, err}, []any{deadletters.Imported{Imported: 3, Present: 2}, nil})
		w.Want("the list", o.list(), before)
	})
}
