package advice

import (
	"fmt"
	"strings"
	"testing"

	"rabbitonce/dedup/id"
)

func TestWhichIDsAreTrusted(t *testing.T) {
	const u = publisherUUID
	order := []byte(`{"orderId":5001}`)

	for name, c := range map[string]struct {
		from    string
		message id.Envelope
		trusted bool
	}{
		"a UUID":              {"message-id", id.Envelope{MessageID: u, Body: order}, true},
		"also as correlation": {"message-id", id.Envelope{MessageID: u, CorrelationID: u, Body: order}, true},
		"in a header":         {"header:x-message-id", id.Envelope{Headers: map[string]any{"x-message-id": u}, Body: order}, true},
		"in the body":         {"json:/messageId", id.Envelope{Body: []byte(`{"messageId":"` + u + `","orderId":5001}`)}, true},
		"in both":             {"message-id", id.Envelope{MessageID: u, Body: []byte(`{"messageId":"` + u + `","orderId":5001}`)}, true},
		"a CloudEvent's":      {"json:/source+json:/id", id.Envelope{Body: []byte(`{"specversion":"1.0","source":"/a","id":"` + u + `"}`)}, true},

		"a short ID":         {"message-id", id.Envelope{MessageID: "order-paid/5001", Body: order}, false},
		"the order's UUID":   {"json:/orderId", id.Envelope{MessageID: conversationUUID, Body: []byte(`{"orderId":"` + u + `"}`)}, false},
		"copied from there":  {"message-id", id.Envelope{MessageID: u, Body: []byte(`{"orderId":"` + u + `"}`)}, false},
		"copied from XML":    {"message-id", id.Envelope{MessageID: u, Body: []byte(`<order id="` + strings.ToUpper(u) + `"/>`)}, false},
		"an order's header":  {"header:order-id", id.Envelope{Headers: map[string]any{"order-id": u}, Body: order}, false},
		"a conversation":     {"correlation-id", id.Envelope{CorrelationID: u, Body: order}, false},
		"with an empty body": {"message-id", id.Envelope{MessageID: u, Body: []byte("{}")}, false},
		"a hash":             {"hash", id.Envelope{MessageID: u, Body: order}, false},
	} {
		messageID, found := id.ParseSources(c.from).Identify(c.message)
		if got := IsTrusted(&c.message, messageID); !found || got != c.trusted {
			t.Errorf("%s: found is %t, trusted is %t", name, found, got)
		}
	}
}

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
