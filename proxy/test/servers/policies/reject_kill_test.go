//go:build e2e

package policies

import (
	"net/http"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/testkit"
)

// withExchange redeclares the source queue with a dead-letter exchange that leads to a queue of its own, which is returned.
func withExchange(d *fixture.Deployment) (graveyard string) {
	d.Helper()
	graveyard = d.Queue + ".graveyard"
	exchange := d.Queue + ".dlx"
	d.Must(d.Client.DeclareExchange(exchange, "fanout"))
	d.Declare(graveyard)
	d.Must(d.Client.Bind(graveyard, "", exchange))
	d.Redeclare(d.Queue, d.Client.DeclareSource, amqp.Table{"x-dead-letter-exchange": exchange})
	return graveyard
}

// takeRejected waits for one message in a queue that the broker dead-letters to.
func takeRejected(d *fixture.Deployment, graveyard, id string) amqp.Delivery {
	d.Helper()
	l := d.Take(graveyard, 1)[0]
	if l.MessageId != id || string(l.Body) != string(fixture.Message(id).Body) || l.Headers["x-first-death-reason"] != "rejected" {
		d.Errorf("in the graveyard %q, body %q, headers %v; want %q whole, rejected", l.MessageId, l.Body, l.Headers, id)
	}
	return l
}

// Catches: a reject before the record, or a record deleted before the broker has the reject: the redelivery would be POSTed again.
func TestKillBetweenRecordAndReject(t *testing.T) {
	t.Parallel()
	d := fixture.NewDeployment(t, fixture.Always(testkit.Action{Status: http.StatusBadRequest}))
	graveyard := withExchange(d)
	l := d.NewProxies()
	barrier := l.AMQP.Barrier(testkit.ToServer, testkit.BasicNack())
	first := d.Start(l.Env, rejecting)
	d.Publish("a")
	first.KillAt(barrier)
	if ready, _, err := d.Client.Depth(graveyard); err != nil || ready > 0 {
		t.Fatalf("%d in the graveyard, %v: the reject was not held", ready, err)
	}
	second := d.Start(rejecting)
	takeRejected(d, graveyard, "a")
	second.WaitMetric(`rabbitonce_duplicates_total{kind="dead",queue="{queue}"}`, 1)
	d.WaitForgotten("a")
	d.Settled()
	d.Posts("a", 1)
}
