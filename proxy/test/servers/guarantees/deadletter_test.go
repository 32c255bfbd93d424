//go:build servers

package guarantees

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

// oddMessages have what could change on the way: every type of header that the client can send, properties, bytes, CC.
func oddMessages(cc string) []amqp.Publishing {
	everything := amqp.Publishing{
		MessageId: "everything", Body: []byte("\x00\xff\r\n{"), ContentType: "text/x; charset=latin1", ContentEncoding: "gzip", Priority: 7,
		CorrelationId: "c", ReplyTo: "r", Type: "t", AppId: "a", UserId: "guest", Expiration: "3600000", Timestamp: time.Unix(1700000000, 0).UTC(),
		DeliveryMode: amqp.Persistent,
		Headers: amqp.Table{
			"bool": true, "int8": int8(-1), "uint8": uint8(200), "int16": int16(-300), "uint16": uint16(60000), "int32": int32(-70000),
			"uint32": uint32(4e9), "int64": int64(-5e12), "float32": float32(0.5), "float64": 1e300, "decimal": amqp.Decimal{Scale: 2, Value: -314},
			"string": "ä\x00\xff", "bytes": []byte{0, 255}, "time": time.Unix(1700000001, 0).UTC(), "nil": nil, "table": amqp.Table{"a": []any{amqp.Table{"b": int32(1)}, nil}},
			"traceparent": "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01", "x y/ü": "odd name", "x-rabbitonce-somebody-elses": "kept",
		},
	}
	plain := amqp.Publishing{MessageId: "plain", DeliveryMode: amqp.Persistent}
	copied := amqp.Publishing{MessageId: "copied", DeliveryMode: amqp.Persistent, Headers: amqp.Table{"CC": []any{cc}}, Body: []byte("1")}
	return []amqp.Publishing{everything, plain, copied}
}

// Catches: a redrive that changes any part of a message. The second request and the second dead letter must equal the first.
func TestG8RedriveRoundTrip(t *testing.T) {
	t.Parallel()
	d := fixture.Deploy(t, shared, fixture.Always(testkit.Action{Status: http.StatusBadRequest, Body: []byte("no")}))
	exchange, cc := d.Queue+".ex", d.Queue+".cc"
	d.Declare(cc)
	d.Must(d.Client.DeclareExchange(exchange, "topic"))
	d.Must(d.Client.Bind(d.Queue, "orders.#", exchange))
	d.Must(d.Client.Bind(cc, cc, exchange))
	d.Start(takeover, d.WithoutBrake("every message is to be rejected")) // an early redrive waits for the deadline too
	letters := map[string]amqp.Delivery{}
	var putBack []amqp.Publishing
	for _, m := range oddMessages(cc) {
		d.Must(d.Client.Publish(d.Ctx, testkit.Message{Exchange: exchange, RoutingKey: "orders.eu.new", Publishing: m}))
		l := d.DeadLetters(1)[0]
		if l.MessageId != m.MessageId || string(l.Body) != string(m.Body) || l.Headers["x-rabbitonce-reason"] != "rejected" {
			t.Errorf("the dead letter of %s is %+v", m.MessageId, l)
		}
		letters[l.MessageId] = l
		putBack = append(putBack, fixture.PublishingOf(l))
	}
	d.Must(d.Client.PublishTo(d.Ctx, d.Dead, putBack...))
	d.Launch(d.Binary, d.Settings(fixture.Env{"ADMIN_ADDR": "none"}), "redrive", d.Queue).Exits(0)
	died := cmpopts.IgnoreMapEntries(func(name string, _ any) bool {
		return slices.Contains([]string{"x-rabbitonce-dead-id", "x-rabbitonce-dead-at", "x-rabbitonce-first-seen", "x-delivery-count", "x-acquired-count"}, name)
	})
	here := cmpopts.IgnoreFields(amqp.Delivery{}, "Acknowledger", "DeliveryTag", "ConsumerTag", "Redelivered")
	for _, l := range d.DeadLetters(3) {
		must.Equal(t, "the second dead letter of "+l.MessageId, letters[l.MessageId], l, died, here)
		posts := d.Posts(l.MessageId, 2)
		once, again := posts[0], posts[1]
		for _, name := range []string{"Delivery-Deadline", "Rabbitmq-Redelivered"} {
			once.Header.Del(name)
			again.Header.Del(name)
		}
		if id := again.Header.Get("RabbitMQ-Header-x-rabbitonce-dead-id"); id == "" {
			t.Errorf("the second POST of %s does not tell the dead-id", l.MessageId)
		}
		again.Header.Del("RabbitMQ-Header-x-rabbitonce-dead-id")
		if diff := cmp.Diff(once.Header, again.Header); diff != "" || once.BodySHA256 != again.BodySHA256 {
			t.Errorf("the second POST of %s, body %s and %s (-first +second):\n%s", l.MessageId, once.BodySHA256, again.BodySHA256, diff)
		}
	}
	d.WantReady(cc, 1) // the one that was published
	d.Settled()
}
