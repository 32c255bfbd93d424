package inspect

import (
	"strings"
	"testing"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/test/kit/configtest"
	"rabbitonce/proxy/test/kit/must"
)

// storeTime is the store's clock in these tests.
func storeTime() time.Time { return time.Date(2026, 5, 4, 12, 0, 0, 0, time.UTC) }

func infoOf(t *testing.T, rec dedup.Record, left time.Duration) (config.Queue, RecordInfo) {
	t.Helper()
	q := configtest.Load(t, configtest.Env()).Queues[0]
	rec.FirstClaimed = storeTime().Add(-time.Minute)
	return q, describe(q, "one", entry{
		source: "message-id", key: "rabbitonce:shop/orders:one",
		sighting: dedup.Sighting{Key: "k", Found: true, Record: rec, Now: storeTime(), Left: left, Holder: dedup.Holder{10, 11, 12, 13}},
	})
}

func TestRecordText(t *testing.T) {
	now := storeTime()
	for name, c := range map[string]struct {
		record dedup.Record
		words  []string
		not    []string
	}{
		"in flight": {
			dedup.Record{State: dedup.StateProcessing, Attempts: 1, LeaseUntil: now.Add(20 * time.Second), Deadline: now.Add(50 * time.Second)},
			[]string{"processing", "none yet", "2026-05-04T12:00:20Z, in 20s", "2026-05-04T12:00:50Z, in 50s at the latest", "in flight in a replica", "or next to be sent", "1m0s ago", "held by          replica 0a0b0c0d"},
			[]string{"not before"},
		},
		"holder gone": {
			dedup.Record{State: dedup.StateProcessing, Attempts: 3, Unknown: 1, Deferred: 1, EverUnknown: true, LeaseUntil: now.Add(-time.Second), Deadline: now.Add(time.Second)},
			[]string{"3, 1 of them deferred, 1 with an unknown outcome", "keeps no order", "later requests are flagged", "1s ago", "request may still be in flight"},
			nil,
		},
		"abandoned": {
			dedup.Record{State: dedup.StateProcessing, Attempts: 2, LeaseUntil: now.Add(-time.Minute), Deadline: now.Add(-time.Second)},
			[]string{"The next claim makes it a dead letter", "  last outcome     failed\n"},
			[]string{"in flight in a replica"},
		},
		"waiting": {
			dedup.Record{State: dedup.StateWaiting, Attempts: 2, Deferred: 2, NotBefore: now.Add(90 * time.Second)},
			[]string{"last outcome     deferred", "in 1m30s", "in a wait queue", "when it is due"},
			[]string{"If nothing happens"},
		},
		"overdue": {
			dedup.Record{State: dedup.StateWaiting, Attempts: 1, Unknown: 1, EverUnknown: true, NotBefore: now.Add(-time.Second)},
			[]string{"last outcome     unknown", "It is due", "`rabbitonce inspect orders`", "may have expired"},
			nil,
		},
		"done": {
			dedup.Record{State: dedup.StateDone, Attempts: 2, At: now.Add(-time.Hour), Status: 201},
			[]string{"done, HTTP status 201", "1h0m0s ago", "finished. Until", "a record lives for 96h"},
			[]string{"dead", "lease", "to do"},
		},
		"done, recorded late": {
			dedup.Record{State: dedup.StateDone, Attempts: 1, At: now}, []string{"last outcome     done, without a recorded status"}, nil,
		},
		"dead for good": {
			dedup.Record{
				State: dedup.StateDead, Attempts: 1, Unknown: 1, EverUnknown: true, At: now, NotBefore: now.Add(time.Minute),
				Reason: dedup.ReasonUnknownOutcome, DeadID: "0123456789abcdef",
			},
			[]string{"dead-lettered: unknown-outcome", "0123456789abcdef", "orders.dead", "Only that dead letter", "not before", "in 1m0s", "to do            check whether the service", "`rabbitonce dead-letters retry orders --id one --reason unknown-outcome`"},
			nil,
		},
		"dead for a moment": {
			dedup.Record{State: dedup.StateDead, Attempts: 1, At: now, NotBefore: now, Reason: dedup.ReasonRejected, DeadID: "0123456789abcdef"},
			[]string{"rejected", "on its way there", "to do            fix the cause, then run `rabbitonce dead-letters retry orders --id one --reason rejected`"},
			[]string{"not before", "Only that dead letter", "check whether the service"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			q, s := infoOf(t, c.record, 47*time.Hour)
			text := s.Text(q)
			must.Contain(t, text, append(c.words, "queue orders, message ID one (message-id)", "rabbitonce:shop/orders:one", "in 47h0m0s")...)
			must.Omit(t, text, c.not...)

			waitsForOperator := c.record.State == dedup.StateDead && c.record.EverUnknown
			must.Equal(t, "lives for eight retentions", waitsForOperator, strings.Contains(text, "a record lives for 768h"))
		})
	}
}

func TestRecordWithoutExpiry(t *testing.T) {
	q, s := infoOf(t, dedup.Record{State: dedup.StateDone, At: storeTime()}, 0)
	if text := s.Text(q); s.Expires != nil || !strings.Contains(text, "+pttl") {
		t.Error(text)
	}
}

func TestForeignKey(t *testing.T) {
	q := configtest.Load(t, configtest.Env()).Queues[0]
	const key = "k\x1b[2J"
	s := describe(q, "one\n", entry{source: "message-id", key: key, foreign: true, removal: explainRemoval(dedup.NewMemory(), key)})
	text := s.Text(q)
	must.Contain(t, text, `"one\n"`, `"k\x1b[2J"`, "foreign", "delete the key", "DEDUP_PREFIX", "redis-cli del KEY")
	if strings.Contains(text, "attempts") {
		t.Errorf("a foreign key has no attempts:\n%s", text)
	}
}
