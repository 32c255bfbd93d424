package advice

import (
	"fmt"
	"strings"
	"testing"

	"rabbitonce/dedup/id"
)

func TestAdviceOnSeveralKindsOfEvents(t *testing.T) {
	kind := func(n int) string { return []string{"order.placed", "order.paid", "order.shipped"}[n%3] }
	body := func(n int) []byte { return fmt.Appendf(nil, `{"orderId":"A-%d","customerId":%d}`, n/3, 1+n/30) }

	for name, c := range map[string]struct {
		message func(n int) id.Envelope
		want    Verdict
		words   string
	}{
		"by routing key": {
			func(n int) id.Envelope {
				return id.Envelope{RoutingKey: kind(n), FirstRoutingKey: kind(n), Type: kind(n), Body: body(n)}
			}, Undecided, "If so, use DEDUP_ID_FROM=routing-key+json:/orderId",
		},
		"by type, under one key": {
			func(n int) id.Envelope { return id.Envelope{FirstRoutingKey: "orders", Type: kind(n), Body: body(n)} },
			Undecided, "use DEDUP_ID_FROM=type+json:/orderId",
		},
		"by Spring's header": {
			func(n int) id.Envelope {
				return id.Envelope{Headers: map[string]any{"__TypeId__": kind(n)}, Body: body(n)}
			}, Undecided, "use DEDUP_ID_FROM=header:__TypeId__+json:/orderId",
		},
		"a UUID that a few kinds share": {
			func(n int) id.Envelope {
				return id.Envelope{MessageID: uuid("1", n-n%50/49), Type: kind(n), Body: fmt.Append(nil, n)}
			}, Undecided, "use DEDUP_ID_FROM=type+message-id",
		},
		"the recipe's ID": {
			func(n int) id.Envelope {
				return id.Envelope{MessageID: fmt.Sprint(kind(n), "/", n/3), RoutingKey: kind(n), FirstRoutingKey: kind(n), Body: body(n)}
			}, Undecided, "If each event gets its own ID, also a later event of the same entity, and a resend keeps it, use DEDUP_ID_FROM=message-id",
		},
		"updates of one kind": {
			func(n int) id.Envelope {
				return id.Envelope{MessageID: fmt.Sprint("A-", n/3), FirstRoutingKey: "order.updated", Body: fmt.Append(nil, n)}
			}, None, "give each event its own ID",
		},
	} {
		learner := NewLearner(id.ParseSources("message-id"))
		for n := range 600 {
			learner.Learn(new(c.message(n)))
		}

		got := learner.Advice()
		if got.Verdict != c.want || !strings.Contains(got.Text, c.words) || strings.Contains(got.Text, "message_id") {
			t.Errorf("%s: %v: %s", name, got.Verdict, got.Text)
		}
		for _, place := range got.Places {
			if strings.Contains(place.Place, "+") && place.Verdict != PlaceFits {
				t.Errorf("%s: it lists %s, which does not help", name, place.Place)
			}
		}
	}
}

func TestTheConfiguredIDIsAlwaysListed(t *testing.T) {
	for from, want := range map[string]string{
		"routing-key+json:/orderId":    "10 fits",
		"json:/orderId+json:/lines/0":  "10 fits",
		"json:/lines/0":                "10 shared",
		"json:/refundId,json:/orderId": "10 fits",
		"header:x-nothing":             "0 missing",
		"json:/orderId":                "10 fits",
	} {
		learner := NewLearner(id.ParseSources(from))
		for n := range 10 {
			body := fmt.Appendf(nil, `{"orderId":"A-%d","lines":["tea"]}`, n)
			learner.Learn(&id.Envelope{RoutingKey: "order.paid", FirstRoutingKey: "order.paid", Body: body})
		}

		var got []string
		for _, place := range learner.Advice().Places {
			if place.Place == from {
				got = append(got, fmt.Sprint(place.Carried, " ", place.Verdict))
			}
		}
		if strings.Join(got, ", ") != want {
			t.Errorf("%s: got %q, want %q", from, got, want)
		}
	}
}
