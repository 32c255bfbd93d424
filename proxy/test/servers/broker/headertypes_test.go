//go:build e2e

package broker

import (
	"bytes"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

// unsigned writes an unsigned 64-bit value in place of the one that [fixture.HeaderValues] has for type L.
type unsigned struct{ net.Conn }

func (c unsigned) Write(b []byte) (int, error) {
	_, err := c.Conn.Write(bytes.ReplaceAll(b, []byte("lABCDEFGH"), []byte("L\xff\xff\xff\xff\xff\xff\xff\xfe")))
	return len(b), err
}

// unsignedPublisher is a channel in confirm mode of a client that can send type L.
func unsignedPublisher(d *fixture.Deployment) *amqp.Channel {
	d.Helper()
	connection, err := amqp.DialConfig(d.Broker.URL, amqp.Config{Dial: func(network, addr string) (net.Conn, error) {
		c, err := net.DialTimeout(network, addr, 10*time.Second)
		return unsigned{c}, err
	}})
	d.Must(err)
	d.CloseAtEnd(connection)
	ch, err := connection.Channel()
	d.Must(err)
	d.Must(ch.Confirm(false))
	return ch
}

// Catches: a type of header that arrives and cannot be sent again (the library ends the connection, and the message goes round for ever), one that changes on its way through a wait
// queue or to the dead letters, a property lost there.
//
// A classic queue of a broker before 4.0 hands out the bytes that the publisher sent, type L among them.
func TestEveryTypeOfHeaderTravels(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{amqp.QueueTypeClassic, amqp.QueueTypeQuorum} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			everyTypeOfHeader(t, kind)
		})
	}
}

func everyTypeOfHeader(t *testing.T, kind string) {
	d := fixture.NewDeployment(t, func(r testkit.Received) testkit.Action {
		if r.Number <= 2 { // twice by way of a wait queue, unless the broker is slow
			return testkit.Action{Status: http.StatusInternalServerError}
		}
		return testkit.Action{Status: http.StatusBadRequest}
	})
	d.Defaults = fixture.Retry500
	d.RedeclareAs(kind)
	noBrake := d.WithoutBrake("every message must fail three times, and they are more than the brake allows in a row")
	replica := d.Start(noBrake, fixture.Env{"RETRY_HOLD": "200ms", "RETRY_BACKOFF": "1s", "FORWARD_CONCURRENCY": "30", "PREFETCH": "60"})
	publisher := unsignedPublisher(d)
	values := fixture.HeaderValues()
	for name, value := range values {
		p := fixture.EveryProperty(name)
		p.Headers = amqp.Table{"v": value, "CC": []any{d.Queue + ".nowhere"}}
		confirm, err := publisher.PublishWithDeferredConfirm("", d.Queue, true, false, p)
		d.Must(err)
		if !confirm.Wait() {
			t.Fatalf("the broker does not take type %s", name)
		}
	}
	for _, l := range d.DeadLetters(len(values)) {
		want, known := values[l.MessageId]
		if !known {
			t.Fatalf("a letter of %q, which came before or was not published", l.MessageId)
		}
		delete(values, l.MessageId)
		if l.MessageId == "L" {
			want = int64(-2) // as the broker writes it
		}
		must.Equal(t, "the header of type "+l.MessageId, want, l.Headers["v"], cmpopts.EquateEmpty())
		must.Equal(t, "the properties of type "+l.MessageId, properties(fixture.EveryProperty(l.MessageId)), properties(fixture.PublishingOf(l)))
		headers := l.Headers
		if diff := cmp.Diff([]any{d.Queue + ".nowhere"}, headers["x-rabbitonce-cc"]); diff != "" || headers["x-rabbitonce-expiration"] != "3600000" || headers["x-rabbitonce-user-id"] != "guest" {
			t.Errorf("type %s: headers %v", l.MessageId, headers)
		}
		for name := range headers {
			if strings.HasPrefix(name, "x-rabbitonce-parked-") || name == "CC" {
				t.Errorf("type %s: header %s is left", l.MessageId, name)
			}
		}
	}
	replica.WaitMetric(`rabbitonce_deliveries_total{outcome="parked",queue="{queue}"}`, float64(len(fixture.HeaderValues())))
	d.Settled()
}

// properties are those of a message that stay as they are in a dead letter.
func properties(p amqp.Publishing) amqp.Publishing {
	p.Headers, p.UserId, p.Expiration = nil, "", ""
	return p
}
