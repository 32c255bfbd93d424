package redrive

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/republish"
	"rabbitonce/proxy/deadletters"
	"rabbitonce/proxy/deadletters/letter"
	"rabbitonce/proxy/test/kit/must"

	amqp "github.com/rabbitmq/amqp091-go"
)

// fullReport is the report about dead letters of every kind.
func fullReport() *Report {
	r := &Report{Queue: "orders", DeadLetterQueue: "orders.dead"}
	r.fill(deadletters.Result{
		Scan:     deadletters.Scan{Length: 9, Read: 7, OtherQueues: 1, NotSelected: 2, MovedToEnd: 1, Arrived: 3},
		Changed:  5,
		ByReason: map[string]int{"rejected": 1, "unknown-outcome": 2, "broker-rejected": 1, "conflict": 1},
		Cautions: letter.Cautions{UnknownOutcome: 2, RecordsExpired: 1, Conflicts: 1, ByBroker: 1, HeadersLeftOut: 1},
	})
	r.IDsNotFound = []string{"e e"}
	return r
}

func TestRedriveSummary(t *testing.T) {
	var text bytes.Buffer
	fullReport().writeText(&text, "")
	want := `looked at: 7 of 9 dead letters in orders.dead
put back to orders: 5 (broker-rejected 1, conflict 1, rejected 1, unknown-outcome 2)
skipped: 3 (not dead letters of orders: 1, not selected: 2)
dead-lettered during the run and skipped: 3
moved to the end of orders.dead: 1 of those that stay
unknown outcome: 2; the service may have processed them, so they carry ` +
		`the header Delivery-Outcome-Unknown: true, unless their record was lost or forgotten
of these, older than their records: 1; their retries lack that header
conflict: 1; they are not processed while the first message with their ID has a record, unless DEDUP_ID_FROM has changed. ` +
		`If one returns, compare the two. If both are the same event, ` +
		`discard the dead letter: a new ID would repeat the work. Otherwise send it under a new ID
dead-lettered by the broker: 1; if one with an ID comes straight back, this says why: rabbitonce inspect orders ID
missing headers that did not fit into the dead letter: 1; see x-rabbitonce-left-out
not found: "e e"
`
	must.Equal(t, "summary", want, text.String())
}

func TestRedriveJSON(t *testing.T) {
	var text bytes.Buffer
	out := &Output{Out: &text, JSON: true}
	_ = out.printDeadLetter(republish.DeadLetter{
		Delivery: &broker.Delivery{Headers: amqp.Table{"x-rabbitonce-dead-id": "00"}}, ID: "a", Reason: "rejected", Attempts: 2, DeadAt: time.Unix(1700000000, 0),
	}.Replaced(&broker.Delivery{Exchange: "shop", RoutingKey: "order.paid", Type: "Paid"}))
	_ = out.printDeadLetter(republish.DeadLetter{
		Delivery: &broker.Delivery{}, ID: "b", Reason: "broker-expired", Attempts: -1,
	}.Replaced(&broker.Delivery{}))
	empty := Report{Queue: "orders"}
	empty.fill(deadletters.Result{})
	must.Succeed(t, out.Summary(&empty, ""))
	lines := strings.Split(strings.TrimSpace(text.String()), "\n")
	want := []string{
		`{"letter":{"id":"a","reason":"rejected","attempts":2,"dead_at":"2023-11-14T22:13:20Z","dead_id":"00","routing_key":"order.paid","type":"Paid"}}`,
		`{"letter":{"id":"b","reason":"broker-expired","attempts":null,"dead_at":"","dead_id":""}}`,
	}
	must.Equal(t, "letters", want, lines[:2])
	var last struct{ Summary map[string]any }
	if err := json.Unmarshal([]byte(lines[2]), &last); err != nil || last.Summary["queue"] != "orders" || last.Summary["put_back"] != 0.0 || last.Summary["ids_not_found"] == nil {
		t.Errorf("summary %s (%v)", lines[2], err)
	}
}
