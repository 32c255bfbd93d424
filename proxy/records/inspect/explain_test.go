package inspect

import (
	"strings"
	"testing"

	"rabbitonce/dedup"
	"rabbitonce/proxy/test/kit/configtest"
)

func TestLocationFollowsTheSettings(t *testing.T) {
	dead := dedup.Record{State: dedup.StateDead, Reason: dedup.ReasonRejected, DeadID: "0123456789abcdef"}
	unknown := dead
	unknown.EverUnknown = true
	waiting := dedup.Record{State: dedup.StateWaiting, NotBefore: storeTime()}
	expired := dedup.Record{State: dedup.StateProcessing}
	for name, c := range map[string]struct {
		setting   string
		record    dedup.Record
		word, not string
	}{
		"rejected":          {"DEADLETTER_MODE=reject", dead, "dead-letter exchange of orders", "0123456789abcdef"},
		"rejected, unknown": {"DEADLETTER_MODE=reject", unknown, "dead-lettered again if it is put back", "forget"},
		"unknown":           {"DEADLETTER_MODE=queue", unknown, "a duplicate becomes a dead letter too", "forget"},
		"crashed":           {"FORWARD_ON_UNKNOWN=deadletter", expired, "makes it a dead letter", "sends it again"},
		"crashed, retry":    {"FORWARD_ON_UNKNOWN=retry", expired, "sends it again", "dead letter"},
		"in order":          {"ORDERING=queue", waiting, "(ORDERING)", "wait queue"},
	} {
		q := configtest.Load(t, configtest.Env("FORWARD_ON_UNKNOWN=retry", c.setting)).Queues[0]
		if where := locate(q, c.record, storeTime()); !strings.Contains(where, c.word) || strings.Contains(where, c.not) {
			t.Errorf("%s: %s", name, where)
		}
	}
	q := configtest.Load(t, configtest.Env("DEADLETTER_MODE=reject", "FORWARD_ON_UNKNOWN=retry")).Queues[0]
	if text := explainNoRecord(q); strings.Contains(text, "orders.dead") {
		t.Error(text)
	}
}

func TestDeadLetterCommandIsQuoted(t *testing.T) {
	q := configtest.Load(t, configtest.Env()).Queues[0]
	for id, want := range map[string]string{
		"one": "--id one", "a,b": `--id 'a\,b'`, "it's": `--id 'it'\''s'`, "a\x1b": "--id ID", "$(rm)": "--id '$(rm)'",
	} {
		if got := deadLetterCommand("dead-letters retry", q, id, "rejected"); !strings.HasSuffix(got, want+" --reason rejected") {
			t.Errorf("%q: %s, want %s", id, got, want)
		}
	}
}
