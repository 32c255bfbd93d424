//go:build e2e

package e2e

import (
	"net/http"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/redis/go-redis/v9"

	"rabbitonce/proxy/internal/dev/kit/fixture"
	"rabbitonce/proxy/internal/dev/kit/testkit"
)

// withExchange redeclares the source queue with a dead-letter exchange that leads to a queue of its own, which is returned.
func (s *stand) withExchange() (graveyard string) {
	s.Helper()
	graveyard = s.Queue + ".graveyard"
	exchange := s.Queue + ".dlx"
	s.Must(s.Client.DeclareExchange(exchange, "fanout"))
	s.Declare(graveyard)
	s.Must(s.Client.Bind(graveyard, "", exchange))
	s.redeclare(s.Queue, s.Client.DeclareSource, amqp.Table{"x-dead-letter-exchange": exchange})
	return graveyard
}

// rejected waits for one message in a queue that the broker dead-letters to.
func (s *stand) rejected(graveyard, id string) amqp.Delivery {
	s.Helper()
	l := s.Take(graveyard, 1)[0]
	if l.MessageId != id || string(l.Body) != string(fixture.Message(id).Body) || l.Headers["x-first-death-reason"] != "rejected" {
		s.Errorf("in the graveyard %q, body %q, headers %v; want %q whole, rejected", l.MessageId, l.Body, l.Headers, id)
	}
	return l
}

// forgotten waits until an ID has no record.
func (s *stand) forgotten(id string) {
	s.Helper()
	options, err := redis.ParseURL(s.Redis.URL)
	s.Must(err)
	client := redis.NewClient(options)
	defer func() { s.Must(client.Close()) }()
	s.Until("no record of "+id, func() (bool, error) {
		n, err := client.Exists(s.Ctx, s.Queue+"://"+s.Queue+":"+id).Result() // DEDUP_PREFIX is the queue's name
		return err == nil && n == 0, err
	})
}

var rejecting = env{"DEADLETTER_MODE": "reject"}

// Catches: a reject before the record, or a record deleted before the broker has the reject: the redelivery would be POSTed again.
func TestKillBetweenRecordAndReject(t *testing.T) {
	t.Parallel()
	s := newStand(t, fixture.Always(testkit.Action{Status: http.StatusBadRequest}))
	graveyard := s.withExchange()
	l := s.NewProxies()
	barrier := l.AMQP.Barrier(testkit.ToServer, testkit.BasicNack())
	first := s.start(l.Env, rejecting)
	s.Publish("a")
	first.KillAt(barrier)
	if ready, _, err := s.Client.Depth(graveyard); err != nil || ready > 0 {
		t.Fatalf("%d in the graveyard, %v: the reject was not held", ready, err)
	}
	second := s.start(rejecting)
	s.rejected(graveyard, "a")
	second.WaitMetric(`rabbitonce_duplicates_total{kind="dead",queue="{queue}"}`, 1)
	s.forgotten("a")
	s.Settled()
	s.Posts("a", 1)
}
