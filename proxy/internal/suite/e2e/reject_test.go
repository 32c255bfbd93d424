package e2e

import (
	"net/http"
	"strings"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/redis/go-redis/v9"

	"rabbitonce/proxy/internal/kit/testkit"
)

// withExchange redeclares the source queue with a dead-letter exchange that leads to a queue of its own, which is returned.
func (s *stand) withExchange() (graveyard string) {
	s.t.Helper()
	graveyard = s.queue + ".graveyard"
	exchange := s.queue + ".dlx"
	s.must(s.client.DeclareExchange(exchange, "fanout"))
	s.declare(graveyard)
	s.must(s.client.Bind(graveyard, "", exchange))
	s.must(s.client.Delete(s.queue))
	s.must(s.client.DeclareSource(s.queue, amqp.Table{"x-dead-letter-exchange": exchange}))
	return graveyard
}

// rejected waits for one message in a queue that the broker dead-letters to.
func (s *stand) rejected(graveyard, id string) amqp.Delivery {
	s.t.Helper()
	letters, err := s.client.Take(s.ctx, graveyard, 1)
	s.must(err)
	l := letters[0]
	if l.MessageId != id || string(l.Body) != string(message(id).Body) || l.Headers["x-first-death-reason"] != "rejected" {
		s.t.Errorf("in the graveyard %q, body %q, headers %v; want %q whole, rejected", l.MessageId, l.Body, l.Headers, id)
	}
	return l
}

// forgotten waits until an ID has no record.
func (s *stand) forgotten(id string) {
	s.t.Helper()
	options, err := redis.ParseURL(s.redis.URL)
	s.must(err)
	client := redis.NewClient(options)
	defer func() { s.closed(client.Close()) }()
	s.eventually("no record of "+id, func() (bool, error) {
		n, err := client.Exists(s.ctx, s.queue+"://"+s.queue+":"+id).Result() // DEDUP_PREFIX is the queue's name
		return err == nil && n == 0, err
	})
}

// waitWarning waits for a warning that holds the words.
func (r *replica) waitWarning(words string) {
	r.stand.t.Helper()
	_, err := r.Logs.Wait(r.stand.ctx, func(l testkit.LogLine) bool { return strings.Contains(l.Message(), words) })
	r.stand.must(err)
}

var rejecting = env{"DEADLETTER_MODE": "reject"}

// Catches: a reject before the record, or a record deleted before the broker has the reject: the redelivery would be POSTed again.
func TestKillBetweenRecordAndReject(t *testing.T) {
	t.Parallel()
	s := newStand(t, func(testkit.Received) testkit.Action { return testkit.Action{Status: http.StatusBadRequest} })
	graveyard := s.withExchange()
	l := s.newLegs()
	barrier := l.amqp.Barrier(testkit.ToServer, testkit.BasicNack())
	first := s.start(l.env, rejecting)
	s.publish("a")
	first.killAt(barrier)
	if ready, _, err := s.client.Depth(graveyard); err != nil || ready > 0 {
		t.Fatalf("%d in the graveyard, %v: the reject was not held", ready, err)
	}
	second := s.start(rejecting)
	s.rejected(graveyard, "a")
	second.waitMetric(`rabbitonce_duplicates_total{kind="dead",queue="{queue}"}`, 1)
	s.forgotten("a")
	s.settled()
	s.posts("a", 1)
}
