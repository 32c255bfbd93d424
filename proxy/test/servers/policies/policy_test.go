//go:build e2e

package policies

import (
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/testkit"
)

// Catches: a hand-over at each pause, because our own declaration says that there is no limit, to a standby that does not exist.
func TestPausesReturnNoOrderedMessage(t *testing.T) {
	t.Parallel()
	d := fixture.NewDeployment(t, fixture.Always(testkit.Action{Status: http.StatusServiceUnavailable}))
	d.Must(d.Client.Delete(d.Queue))
	underPolicy(d, "$", fixture.Object{"delivery-limit": 5})
	r := d.Start(fixture.Ordered("queue"), fixture.Env{"RABBITMQ_DECLARE": "true"})
	r.WaitConsuming()
	orders := fixture.IDs("order", 3)
	d.Publish(orders...)
	d.Begun(orders[0], 1)
	for range 6 {
		r.PauseQueue()
		d.Outage(1500 * time.Millisecond)
		r.ResumeQueue()
	}
	d.Service.Behave(nil)
	d.Answered(orders...)
	d.WantInOrder(orders)
	r.WantMetrics(map[string]float64{`rabbitonce_deliveries_total{outcome="returned",queue="{queue}"}`: 0})
}

// Catches: begun work whose copy returns to a queue without a consumer, and expires there.
func TestBegunWorkOutlivesTheQueuesTTL(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(*fixture.Replica){"argument, paused": (*fixture.Replica).PauseQueue, "policy, stopped": (*fixture.Replica).Terminate} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := fixture.NewDeployment(t, fixture.Always(testkit.Action{Status: http.StatusInternalServerError}))
			settings := fixture.Retry500.With(fixture.Env{"RETRY_BACKOFF": "4s", "RETRY_HOLD": "4s", "RETRY_MAX_ATTEMPTS": "99"})
			var r *fixture.Replica
			if strings.HasPrefix(name, "policy") {
				underPolicy(d, "$", fixture.Object{"message-ttl": 2000})
				r = d.Start(settings, d.WithPolicies())
				namesDanger(r, settings, "warn", d.Queue, "message-ttl")
			} else {
				d.Redeclare(d.Queue, d.Client.DeclareSource, amqp.Table{"x-message-ttl": 2000})
				r = d.Start(settings)
				warnsOf(r, "none", "no dead-letter exchange keeps it")
			}
			outlive(d, r, "")
			end(r)
			d.DeadLetter("a", "max-age")
		})
	}
}

// Catches: a retry sent through a wait queue that its policy deletes.
func TestAnExpiringWaitQueueIsAvoided(t *testing.T) {
	t.Parallel()
	d := fixture.NewDeployment(t, fixture.First(testkit.Action{Status: http.StatusInternalServerError}))
	underPolicy(d, `\.wait`, fixture.Object{"expires": 3000})
	settings := fixture.Retry500.With(fixture.Env{"RETRY_BACKOFF": "8s", "RETRY_HOLD": "1s"})
	r := d.Start(settings, d.WithPolicies())
	namesDanger(r, settings, "refuse", d.Queue+".wait.8s", "expires")
	d.Publish("a")
	d.Answered("a")
	r.WantMetrics(map[string]float64{`rabbitonce_deliveries_total{outcome="parked",queue="{queue}"}`: 0})
}

// Catches: a dead letter that pushes an older one out of its queue.
func TestAFullDeadLetterQueueDropsNone(t *testing.T) {
	t.Parallel()
	d := fixture.NewDeployment(t, fixture.AfterWarmUp(fixture.Always(testkit.Action{Status: http.StatusBadRequest})))
	underPolicy(d, `\.dead`, fixture.Object{"max-length": 2})
	r := d.Start(d.WithPolicies())
	namesDanger(r, nil, "warn", d.Dead, "max-length")
	r.WarmUp()
	d.Publish(fixture.IDs("order", 4)...)
	r.WaitMissing("seems full")
	seen := map[string]bool{}
	d.Until("each message has been a dead letter", func() (bool, error) {
		letters, err := d.Client.Drain(d.Dead)
		for _, l := range letters {
			seen[l.MessageId] = true
		}
		return len(seen) == 4, err
	})
}

// Catches: a message rejected into an exchange that has no queue.
func TestARejectWaitsForARoute(t *testing.T) {
	t.Parallel()
	d := fixture.NewDeployment(t, fixture.ForPrefix("bad", testkit.Action{Status: http.StatusBadRequest}))
	d.Must(d.Client.DeclareExchange(d.Queue, "fanout"))
	underPolicy(d, "$", fixture.Object{"dead-letter-exchange": d.Queue})
	r := d.Start(rejecting, d.WithPolicies())
	namesDanger(r, rejecting, "refuse", d.Queue, "dead-letter-exchange")
	d.Publish("bad", "good")
	d.Answered("good")
	r.WaitMissing("leads to no queue")
	r.Terminate()
	d.Must(d.Client.Bind(d.Dead, "", d.Queue))
	underPolicy(d, `(\.dead)?$`, fixture.Object{"dead-letter-exchange": d.Queue, "max-length": 9})
	namesDanger(d.Start(rejecting, d.WithPolicies()), rejecting, "warn", d.Dead, "max-length")
	if letters := d.DeadLetters(1); len(letters) != 1 || letters[0].MessageId != "bad" {
		t.Errorf("dead letters: %v", letters)
	}
	d.Posts("bad", 1)
}

// Catches: a start that depends on the management API, and a user who needs more than the tag.
func TestTheManagementAPINeedsOnlyATag(t *testing.T) {
	t.Parallel()
	d := fixture.NewDeployment(t, nil)
	underPolicy(d, "$", fixture.Object{"message-ttl": 3_600_000})
	d.Manage(http.MethodPut, "users/"+d.Queue, fixture.Object{"password": fixture.Password, "tags": "management"}, nil)
	d.Manage(http.MethodPut, "permissions/%2F/"+d.Queue, fixture.Object{"configure": "^$", "write": "^$", "read": "^$"}, nil)
	loggingIn := func(password string) fixture.Env {
		return fixture.Env{"RABBITMQ_MANAGEMENT_URL": strings.Replace(d.Broker.ManagementURL, "//", "//"+url.UserPassword(d.Queue, password).String()+"@", 1)}
	}
	refused := d.Start(loggingIn("wrong-" + fixture.Password))
	d.Publish("a")
	d.Answered("a")
	refused.WaitLine(func(l testkit.LogLine) bool { return strings.Contains(l.Message(), "policies cannot be read") })
	refused.WantCommand(d.Settings(loggingIn("wrong-"+fixture.Password)), 0, "the tag management", "check", "--timeout", "1m")
	refused.WantHidden(fixture.Password, url.QueryEscape(fixture.Password))

	least := d.Start(loggingIn(fixture.Password))
	namesDanger(least, loggingIn(fixture.Password), "warn", d.Queue, "message-ttl")
	least.WantHidden(fixture.Password)
}
