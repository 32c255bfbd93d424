//go:build e2e

package policies

import (
	"bytes"
	"net/http"
	"net/url"
	"regexp"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

const publishedKey = "order.created"

// rejectingAfterAWait rejects a failing message once it has passed a wait queue.
var rejectingAfterAWait = rejecting.With(fixture.Env{"RETRY_HOLD": "200ms", "RETRY_BACKOFF": "1s", "RETRY_MAX_ATTEMPTS": "2"})

// withKeyedExchanges binds the source queue, and the returned queue behind its dead-letter exchange, by publishedKey.
func withKeyedExchanges(d *fixture.Deployment, kind string) (failed string) {
	d.Helper()
	failed = d.Queue + ".failed"
	d.Redeclare(d.Queue, d.Client.DeclareSource, amqp.Table{"x-dead-letter-exchange": d.Queue + ".dlx"})
	d.Declare(failed)
	for queue, exchange := range map[string]string{d.Queue: d.Queue + ".in", failed: d.Queue + ".dlx"} {
		d.Must(d.Client.DeclareExchange(exchange, kind))
		d.Must(d.Client.Bind(queue, publishedKey, exchange))
	}
	return failed
}

func publishKeyed(d *fixture.Deployment, m amqp.Publishing) {
	d.Helper()
	d.Must(d.Client.Publish(d.Ctx, testkit.Message{Exchange: d.Queue + ".in", RoutingKey: publishedKey, Publishing: m}))
}

// asLimitedUser logs in as a user who may configure what the pattern matches, and write only to the default exchange.
func asLimitedUser(d *fixture.Deployment, configure string) fixture.Env {
	d.Helper()
	d.Manage(http.MethodPut, "users/"+d.Queue, fixture.Object{"password": fixture.Password, "tags": "management"}, nil)
	d.Manage(http.MethodPut, "permissions/%2F/"+d.Queue, fixture.Object{
		"configure": configure,
		"write":     `^amq\.default$`,
		"read":      "^" + regexp.QuoteMeta(d.Queue),
	}, nil)

	address, err := url.Parse(d.Broker.URL)
	d.Must(err)
	address.User = url.UserPassword(d.Queue, fixture.Password)
	return fixture.Env{"RABBITMQ_URL": address.String()}
}

// Catches: a reject with the queue's name as key, which the exchange drops; a copy that differs from the broker's own dead letter.
func TestARejectAfterAWaitKeepsItsKey(t *testing.T) {
	t.Parallel()
	for kind, readsPolicies := range map[string]bool{"direct": true, "topic": false} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			statuses := map[string]int{"fresh": http.StatusUnprocessableEntity, "waited": http.StatusInternalServerError}
			d := fixture.NewDeployment(t, func(r testkit.Received) testkit.Action { return testkit.Action{Status: statuses[r.Key]} })
			failed := withKeyedExchanges(d, kind)
			var api fixture.Env
			if readsPolicies {
				api = d.WithPolicies()
			}
			r := d.Start(rejectingAfterAWait, api)

			deathOf := func(id string) amqp.Table {
				m := fixture.Message(id)
				m.Expiration = "3600000"
				publishKeyed(d, m)
				letter := takeRejected(d, failed, id)
				must.Equal(t, "key and expiration", []string{publishedKey, ""}, []string{letter.RoutingKey, letter.Expiration})

				death := letter.Headers["x-death"].([]any)[0].(amqp.Table)
				delete(death, "time")
				return death
			}
			must.Equal(t, "x-death", deathOf("fresh"), deathOf("waited"))
			r.WaitSettled("parked", 1)
			d.Posts("waited", 2)
			d.Settled()
		})
	}
}

// Catches: a redriven message that vanishes when it fails again, or a copy that a further redrive cannot restore.
func TestARejectAfterARedriveArrives(t *testing.T) {
	t.Parallel()
	d := fixture.NewDeployment(t, fixture.Always(testkit.Action{Status: http.StatusUnprocessableEntity}))
	failed := withKeyedExchanges(d, "direct")
	r := d.Start(rejecting, d.WithPolicies())
	publishKeyed(d, fixture.Message("a"))

	for round := range 2 {
		r.WaitSettled("dead_letter", round+1)
		d.WaitDepth(failed, 1)
		d.WaitForgotten("a")
		d.WantPutBack(1, "--from", failed)
	}

	r.WaitSettled("dead_letter", 3)
	takeRejected(d, failed, "a")
	must.Equal(t, "the key that the service sees", publishedKey, d.Posts("a", 3)[2].Header.Get("RabbitMQ-Routing-Key"))
}

// Catches: a reject into nothing because the user may not publish the copy.
func TestARejectWaitsWithoutWritePermission(t *testing.T) {
	t.Parallel()
	d := fixture.NewDeployment(t, fixture.ForPrefix("bad", testkit.Action{Status: http.StatusInternalServerError}))
	failed := withKeyedExchanges(d, "direct")
	user := asLimitedUser(d, `\.wait\.`)
	r := d.Start(rejectingAfterAWait, d.WithPolicies(), user)
	publishKeyed(d, fixture.Message("bad"))
	r.WaitMissing("ACCESS_REFUSED")
	r.WaitMissing(`with the routing key "` + d.Queue + `"`)
	d.Publish("good")
	d.Answered("good")
	r.Terminate()

	d.Must(d.Client.Bind(failed, d.Queue, d.Queue+".dlx"))
	d.Start(rejectingAfterAWait, d.WithPolicies(), user)
	must.Equal(t, "the dead letter", "bad", d.Take(failed, 1)[0].MessageId)
	d.Posts("bad", 2)
}

// Catches: a self-written x-death that the broker cannot extend, or takes for a cycle.
func TestACopyPassesTheTeamsRetryLoop(t *testing.T) {
	t.Parallel()
	firstTwo := func(r testkit.Received) bool { return r.Number <= 2 }
	d := fixture.NewDeployment(t, fixture.When(firstTwo, testkit.Action{Status: http.StatusInternalServerError}))
	delay := withKeyedExchanges(d, "direct")
	d.Redeclare(delay, d.Client.DeclareClassic, amqp.Table{"x-message-ttl": 2000, "x-dead-letter-exchange": d.Queue + ".in"})
	d.Must(d.Client.Bind(delay, publishedKey, d.Queue+".dlx"))
	d.Start(rejectingAfterAWait, d.WithPolicies())

	publishKeyed(d, fixture.Message("a"))
	d.AnsweredBy("a", 3)
}

// Catches: a dead letter above max_message_size that is rejected with a key that its exchange drops.
func TestATooLargeDeadLetterWaitsForItsBinding(t *testing.T) {
	t.Parallel()
	broker := fixture.StartBroker(t, testkit.BrokerOptions{Management: true})
	d := fixture.NewDeploymentOn(t, broker, fixture.Shared.Redis, nil)
	failed := withKeyedExchanges(d, "direct")
	m := fixture.Message("large")
	m.Body = fixture.Noise("large", fixture.MiB/2)
	passThroughAWaitQueue(d, m)

	d.SetMaxMessageSize(fixture.MiB / 4)
	d.Service.Behave(fixture.Always(testkit.Action{Status: http.StatusBadRequest}))
	// This user may not write to the dead-letter queue, so the replica cannot make the binding itself.
	r := d.Start(d.WithPolicies(), asLimitedUser(d, ".*"))
	r.WaitMetric(`rabbitonce_set_aside{queue="{queue}"}`, 1)
	r.Terminate()

	d.Must(d.Client.Bind(failed, d.Queue, d.Queue+".dlx"))
	d.Start(d.WithPolicies())
	if letter := d.Take(failed, 1)[0]; !bytes.Equal(letter.Body, m.Body) {
		t.Errorf("the dead letter has %d bytes", len(letter.Body))
	}
}
