package advice

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"rabbitonce/dedup/id"
	"rabbitonce/proxy/test/kit/testseed"
)

// Queues whose messages seem to have an ID, and whose work would be lost or done twice by it. What is wrong with it may only
// come later: an order that is placed now is paid after 3,000 other messages.
func TestAdviceTraps(t *testing.T) {
	random := testseed.Rand(t)
	customers := func(of int) string { return fmt.Sprint(1 + random.IntN(of)) }
	for name, c := range map[string]struct {
		messages int
		message  func(n int) id.Envelope
		want     Verdict
		words    string // in the text
	}{
		"each customer is refreshed again and again": {2400, func(n int) id.Envelope {
			return id.Envelope{MessageID: fmt.Sprintf("refresh-%d", n%2000), Body: fmt.Appendf(nil, `{"customer":%d}`, n%2000)}
		}, Undecided, ""},
		"a heartbeat among orders": {2000, func(n int) id.Envelope {
			if n%20 == 0 {
				return id.Envelope{MessageID: "heartbeat", Body: []byte(`{"alive":true}`)}
			}
			return id.Envelope{MessageID: uuid("1", n), Body: fmt.Append(nil, n)}
		}, Undecided, ""},
		"the number of a customer": {600, func(n int) id.Envelope {
			return id.Envelope{MessageID: customers(10_000_000), Body: fmt.Appendf(nil, "<changed at='%d'/>", n)}
		}, Undecided, ""},
		"the number of a customer, with a prefix, and copies": {2000, func(n int) id.Envelope {
			value := customers(20_000)
			return id.Envelope{MessageID: "customer-" + value, Body: []byte("<refresh customer='" + value + "'/>")}
		}, Undecided, ""},
		"the ID of a customer, which the body has, too": {600, func(n int) id.Envelope {
			return id.Envelope{MessageID: uuid("1", n), Body: fmt.Appendf(nil, `{"customerId":%q,"city":"Ulm"}`, uuid("1", n))}
		}, Undecided, ""},
		"the ID of a web request, which may send several": {600, func(n int) id.Envelope {
			return id.Envelope{MessageID: uuid("1", n), Headers: map[string]any{"X-Request-ID": uuid("1", n)}, Body: fmt.Append(nil, n)}
		}, Undecided, "overlaps with header:X-Request-ID"},
		"the ID of a customer, which is the body": {600, func(n int) id.Envelope {
			return id.Envelope{MessageID: uuid("1", n), Body: fmt.Appendf(nil, `{"id":%q,"city":"Ulm"}`, uuid("1", n))}
		}, Undecided, ""},
		"the state of an order": {600, func(n int) id.Envelope {
			return id.Envelope{CorrelationID: uuid("1", n), Body: fmt.Appendf(nil, `{"id":%q,"state":"placed"}`, uuid("1", n))}
		}, Undecided, ""},
		"a conversation that goes on tomorrow": {600, func(n int) id.Envelope {
			return id.Envelope{CorrelationID: uuid("1", n), Body: fmt.Append(nil, n)}
		}, Undecided, ""},
		"a job that will end": {600, func(n int) id.Envelope {
			return id.Envelope{Body: fmt.Appendf(nil, `{"jobId":%q,"state":"started"}`, uuid("1", n))}
		}, Undecided, ""},
		"the key of a partition": {600, func(n int) id.Envelope {
			return id.Envelope{Headers: map[string]any{"message-key": uuid("1", n)}, Body: fmt.Append(nil, n)}
		}, Undecided, ""},
		"placed and paid, told apart by the type": {2000, func(n int) id.Envelope {
			kind := "placed"
			if n%20 == 19 {
				n, kind = n-10, "paid"
			}
			return id.Envelope{MessageID: uuid("1", n), Type: kind, Body: fmt.Append(nil, n)}
		}, Undecided, ""},
		"placed and paid, told apart by the routing key": {2000, func(n int) id.Envelope {
			kind := "order.placed"
			if n%20 == 19 {
				n, kind = n-10, "order.paid"
			}
			return id.Envelope{MessageID: uuid("1", n), RoutingKey: kind, Body: fmt.Append(nil, n)}
		}, Undecided, ""},
		"placed and paid, told apart by a header": {2000, func(n int) id.Envelope {
			kind := "shop.OrderPlaced"
			if n%20 == 19 {
				n, kind = n-10, "shop.OrderPaid"
			}
			return id.Envelope{MessageID: uuid("1", n), Headers: map[string]any{"__TypeId__": kind}, Body: fmt.Append(nil, n)}
		}, Undecided, ""},
		"the ID that copies keep is not the property, and most bodies are equal": {2000, func(n int) id.Envelope {
			event := n - n%50/49
			return id.Envelope{MessageID: uuid("1", n), Headers: map[string]any{"x-event-id": uuid("2", event)}, Body: fmt.Append(nil, event%300)}
		}, Undecided, ""},
		"the ID that copies keep is not the property, and each has its time": {2000, func(n int) id.Envelope {
			return id.Envelope{MessageID: uuid("1", n), Body: fmt.Appendf(nil, `{"eventId":%q,"sent":%d}`, uuid("2", n-n%50/49), n)}
		}, Undecided, ""},
		"copies keep their ID, and each has its time": {2000, func(n int) id.Envelope {
			return id.Envelope{MessageID: uuid("1", n-n%50/49), Body: fmt.Appendf(nil, `{"order":%d,"sent":%d}`, n-n%50/49, n)}
		}, Undecided, "DEDUP_ON_CONFLICT=duplicate"},
		"copies come late": {60_000, func(n int) id.Envelope {
			if n > 20_000 && n%33 == 0 {
				n -= 10_001
			}
			return id.Envelope{MessageID: uuid("1", n), Body: fmt.Append(nil, n)}
		}, Use, ""},
		"copies come late with new IDs": {60_000, func(n int) id.Envelope {
			body := n
			if n > 20_000 && n%33 == 0 {
				body -= 10_001
			}
			return id.Envelope{MessageID: uuid("1", n), Body: fmt.Append(nil, body)}
		}, Undecided, ""},
		"a counter, which begins again tomorrow": {2000, func(n int) id.Envelope {
			return id.Envelope{MessageID: fmt.Sprintf("outbox-%06d", 1000+n), Body: fmt.Append(nil, n)}
		}, Undecided, "a counter restarts"},
		"two publishers, each with a counter": {2000, func(n int) id.Envelope {
			return id.Envelope{MessageID: fmt.Sprint(n%2*1_000_000 + n/2), Body: fmt.Append(nil, n)}
		}, Undecided, ""},
		"the time": {2000, func(n int) id.Envelope {
			return id.Envelope{MessageID: time.UnixMicro(1_800_000_000_000_000 + int64(n)*997).UTC().Format("2006-01-02T15:04:05.000000-07:00"), Body: fmt.Append(nil, n)}
		}, Undecided, ""},
		"a word before the ID of a customer": {600, func(n int) id.Envelope {
			return id.Envelope{MessageID: "customer:" + uuid("1", n), Body: fmt.Appendf(nil, `{"customer":%q,"city":"Ulm"}`, strings.ToUpper(uuid("1", n)))}
		}, Undecided, "overlaps with json:/customer"},
		"the order of a tenant": {600, func(n int) id.Envelope {
			tenant := uuid("1", n%7)
			return id.Envelope{MessageID: fmt.Sprintf("%s/%d", tenant, 1000+n), Headers: map[string]any{"tenant": tenant}, Body: fmt.Appendf(nil, `{"order":%d}`, 1000+n)}
		}, Undecided, "overlaps with"},
		"an order, which only a link names": {600, func(n int) id.Envelope {
			return id.Envelope{MessageID: uuid("1", n), Body: fmt.Appendf(nil, `{"link":"https://shop.example/v1/orders/%s"}`, uuid("1", n))}
		}, Undecided, "overlaps with json:/link"},
		"an outbox whose IDs begin with that of the process": {2000, func(n int) id.Envelope {
			return id.Envelope{MessageID: fmt.Sprintf("%s-%d", uuid("1", 0), n), Body: fmt.Appendf(nil, `{"order":%d}`, n)}
		}, Use, ""},
		"the subject of a CloudEvent as its ID": {600, func(n int) id.Envelope {
			return id.Envelope{Body: fmt.Appendf(nil, `{"specversion":"1.0","id":%q,"source":"/shop","type":"placed","subject":%[1]q}`, uuid("1", n))}
		}, Undecided, "overlaps with json:/subject"},
		"batches of one message today, of many tomorrow": {600, func(n int) id.Envelope {
			return id.Envelope{CorrelationID: uuid("1", n), Headers: map[string]any{"batch-id": uuid("1", n)}, Body: fmt.Append(nil, n)}
		}, Undecided, ""},
		"batches with one correlation ID": {600, func(n int) id.Envelope {
			return id.Envelope{CorrelationID: uuid("1", n/20), Body: fmt.Append(nil, n)}
		}, None, "correlation-id is reused with different content in 570"},
		"Shopify, whose event may cause several messages": {600, func(n int) id.Envelope {
			return id.Envelope{Headers: map[string]any{
				"X-Shopify-Event-Id": uuid("1", n), "X-Shopify-Topic": "orders/create", "X-Shopify-Shop-Domain": "a.myshopify.com", "X-Shopify-Triggered-At": fmt.Sprint(n),
			}, Body: fmt.Appendf(nil, `{"id":%d,"updated_at":"%d"}`, 820982911946154508+n, n)}
		}, Undecided, ""},
		"a header with the ID of an event": {600, func(n int) id.Envelope {
			return id.Envelope{Headers: map[string]any{"x-event-id": uuid("1", n)}, Body: fmt.Append(nil, n)}
		}, Undecided, ""},
		"the ID of a web request, as correlation ID, too": {600, func(n int) id.Envelope {
			return id.Envelope{MessageID: uuid("1", n), CorrelationID: uuid("1", n), Body: fmt.Append(nil, n)}
		}, Undecided, "overlaps with correlation-id"},
		"the ID of a web request, in a header of its own": {600, func(n int) id.Envelope {
			return id.Envelope{MessageID: uuid("1", n), Headers: map[string]any{"x-correlation-id": uuid("1", n)}, Body: fmt.Append(nil, n)}
		}, Undecided, "overlaps with header:x-correlation-id"},
		"NServiceBus, where each message begins a conversation": {600, func(n int) id.Envelope {
			value := uuid("1", n)
			return id.Envelope{MessageID: value, CorrelationID: value, Headers: map[string]any{
				"NServiceBus.MessageId": value, "NServiceBus.CorrelationId": value, "NServiceBus.ConversationId": uuid("2", n),
			}, Body: fmt.Append(nil, n)}
		}, Use, ""},
		"the key of a web request, which may send several": {600, func(n int) id.Envelope {
			return id.Envelope{Headers: map[string]any{"Idempotency-Key": uuid("1", n)}, Body: fmt.Append(nil, n)}
		}, Undecided, ""},
		"Stripe": {600, func(n int) id.Envelope {
			return id.Envelope{Body: fmt.Appendf(nil, `{"id":"evt_%s","object":"event","type":"charge.succeeded","request":{"id":"req_%[1]s","idempotency_key":%[1]q},"data":{"object":{"id":"ch_%[1]s"}}}`, uuid("1", n))}
		}, Undecided, ""},
		"a job of Sidekiq, tried again with its count": {2000, func(n int) id.Envelope {
			job := n - n%50/49
			return id.Envelope{Body: fmt.Appendf(nil, `{"class":"ChargeOrder","args":[%d],"jid":"%024x","retry":true,"retry_count":%d,"enqueued_at":%d.5}`, job, job*7919, n-job, n)}
		}, None, ""},
		"Debezium without an outbox": {2000, func(n int) id.Envelope {
			return id.Envelope{RoutingKey: "shop.public.orders", Body: fmt.Appendf(nil, `{"before":null,"after":{"id":%d,"state":"paid"},"source":{"txId":%d,"lsn":%d},"op":"u","ts_ms":%[3]d}`, n%900, n/3, n*131)}
		}, None, ""},
		"a chat, whose messages are changed later": {600, func(n int) id.Envelope {
			return id.Envelope{Body: fmt.Appendf(nil, `{"messageId":%q,"text":"hello"}`, uuid("1", n))}
		}, Undecided, "json:/messageId"},
		"a calendar, whose events are moved later": {600, func(n int) id.Envelope {
			return id.Envelope{Body: fmt.Appendf(nil, `{"eventId":%q,"room":7}`, uuid("1", n))}
		}, Undecided, "json:/eventId"},
		"rows of a table in the header id": {600, func(n int) id.Envelope {
			return id.Envelope{Headers: map[string]any{"id": uuid("1", n)}, Body: []byte(`{"city":"Ulm"}`)}
		}, Undecided, "header:id"},
	} {
		t.Run(name, func(t *testing.T) {
			random = testseed.Rand(t) // so that the order of the cases does not matter
			l := NewLearner(id.ParseSources("message-id,header:x-message-id"))
			for n := range c.messages {
				e := c.message(n)
				l.Learn(&e)
			}
			if a := l.Advice(); a.Verdict != c.want || !strings.Contains(a.Text, c.words) {
				t.Errorf("%v %q: %s", a.Verdict, a.Place, a.Text)
			}
		})
	}
}
