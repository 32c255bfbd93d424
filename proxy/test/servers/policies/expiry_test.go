//go:build e2e

package policies

import (
	"net/http"
	"slices"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

// shortExpiry makes a replica refresh its queues every five seconds.
const shortExpiry = 15 * time.Second

func makeExpiring(d *fixture.Deployment) {
	d.Helper()
	d.Redeclare(d.Queue, d.Client.DeclareQuorum, amqp.Table{"x-expires": shortExpiry.Milliseconds()})
}

// Catches: a refresh that returns the first dead letter, because the declaration says that the queue has no delivery limit.
func TestARefreshReturnsNoDeadLetter(t *testing.T) {
	t.Parallel()

	t.Run("under a policy", func(t *testing.T) {
		t.Parallel()
		d := withRefreshedDeadLetters(t)
		underPolicy(d, "", fixture.Object{"delivery-limit": 2})

		d.Outage(shortExpiry * 3 / 4)
		d.WaitDepth(d.Dead, 3)
		neverReturned(d, d.DeadLetters(3))
	})

	t.Run("declared again", func(t *testing.T) {
		t.Parallel()
		d := withRefreshedDeadLetters(t)
		d.Outage(shortExpiry / 2)

		d.Must(d.Client.Delete(d.Dead))
		d.Outage(time.Second) // see docs/5-reference/guarantees.md
		d.Must(d.Client.DeclareQuorum(d.Dead, nil))
		d.PublishDeadLetters("a", "b", "c")

		d.Outage(shortExpiry + time.Second) // three refreshes
		d.WaitDepth(d.Dead, 3)

		var returns int64
		for _, letter := range d.DeadLetters(3) {
			count, _ := letter.Headers["x-delivery-count"].(int64)
			returns += count
		}

		// A refresh that has just found the new queue empty can still receive the first dead letter. No later one may.
		if returns > 1 {
			t.Errorf("the dead letters have %d counted returns", returns)
		}
	})
}

// withRefreshedDeadLetters returns a deployment whose replica has declared the dead-letter queue, and put three messages there.
func withRefreshedDeadLetters(t *testing.T) *fixture.Deployment {
	d := fixture.NewDeployment(t, fixture.AfterWarmUp(fixture.Always(testkit.Action{Status: http.StatusBadRequest})))
	makeExpiring(d)
	d.Must(d.Client.Delete(d.Dead))

	d.Start().WarmUp()
	d.Publish("a", "b", "c")
	d.Until("the replica has declared the queue", func() (bool, error) { return d.Client.Exists(d.Dead) })
	d.WaitDepth(d.Dead, 3)
	return d
}

// Catches: a refresh that raises the count of a waiting message, which is then parked again at each arrival.
func TestARefreshParksNoRetryAgain(t *testing.T) {
	t.Parallel()
	d := fixture.NewDeployment(t, fixture.First(testkit.Action{Status: http.StatusInternalServerError}))
	makeExpiring(d)
	r := d.Start(fixture.Retry500, fixture.Env{"RETRY_BACKOFF": "20s"})
	d.Publish("a")
	d.Answered("a")
	if samples, err := r.Metrics(d.Ctx); err != nil || samples[`rabbitonce_deliveries_total{outcome="parked",queue="`+d.Queue+`"}`] > 1 {
		t.Errorf("parked more than once: %v", err)
	}
}

// Catches: a message that others keep returning in its wait queue, parked for ever.
func TestAnOldMessageWithReturnsIsNotParkedAgain(t *testing.T) {
	t.Parallel()
	d := fixture.NewDeployment(t, nil)
	d.Redeclare(d.Queue, d.Client.DeclareQuorum, nil)
	m := fixture.Message("a")
	m.Headers = amqp.Table{
		"x-rabbitonce-parked-exchange": "", "x-rabbitonce-parked-routing-key": d.Queue,
		"x-rabbitonce-parked-first-seen": time.Now().Add(-25 * time.Hour).Format(time.RFC3339),
	}
	d.Must(d.Client.PublishTo(d.Ctx, d.Queue, m))
	for range 3 {
		channel, end := d.OpenChannel()
		d.Get(channel)
		end()
	}
	r := d.Start()
	d.Answered("a")
	r.WantMetrics(map[string]float64{`rabbitonce_deliveries_total{outcome="parked",queue="{queue}"}`: 0})
}

// Catches: a queue that expires while a replica is connected, because its reason for having no consumer was not on a list.
func TestAnUnconsumedQueueIsKeptAlive(t *testing.T) {
	t.Parallel()
	outlast := func(d *fixture.Deployment, r *fixture.Replica) (kept bool) {
		if countsEveryRefresh(d) {
			d.Until("the replica warns", func() (bool, error) {
				return fixture.ContainsAll(r.Logs.Text(), []string{"even while replicas run"}), nil
			})
			return false
		}
		d.Outage(shortExpiry + 3*time.Second)
		return true
	}
	t.Run("ordered, without its service", func(t *testing.T) {
		t.Parallel()
		d := fixture.NewDeployment(t, nil)
		makeExpiring(d)
		orders := fixture.IDs("order", 50)
		d.Publish(orders...)
		d.Service.Stop()
		r := d.Start(ordered, fixture.Env{"PREFETCH": "40", "FORWARD_TIMEOUT": "10s"})
		if outlast(d, r) {
			r.Terminate()
			kept := d.Drain(d.Queue)
			neverReturned(d, kept)
			must.Equal(t, "the queue", orders, fixture.MessageIDs(kept))
		}
	})
	t.Run("stopped at an undecodable message", func(t *testing.T) {
		t.Parallel()
		d := fixture.NewDeployment(t, nil)
		d.Redeclare(d.Queue, d.Client.DeclareQuorum, amqp.Table{"x-expires": shortExpiry.Milliseconds(), "x-delivery-limit": 3})
		poison := fixture.Message("poison")
		poison.Headers = fixture.NestedHeaders(40)
		d.Must(d.Client.PublishTo(d.Ctx, d.Queue, poison))
		r := d.Start()
		r.WaitMetric(`rabbitonce_session_ends_total{queue="{queue}",why="undecodable"}`, 2)
		if outlast(d, r) {
			d.WaitDepth(d.Queue, 1)
		}
	})
}

// Catches: "messages stay in the queue", said of a queue that was deleted while no session could notice.
func TestDeletingAnIdleQueueIsReported(t *testing.T) {
	t.Parallel()
	for name, stop := range map[string]func(*fixture.Replica){
		"paused": (*fixture.Replica).PauseQueue,
		"service away": func(r *fixture.Replica) {
			r.Deployment.Service.Stop()
			r.Deployment.Publish("a")
			r.WaitMetric(`rabbitonce_session_ends_total{queue="{queue}",why="paused"}`, 1)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := fixture.NewDeployment(t, nil)
			r := d.Start(fixture.Env{"RETRY_HOLD": "100ms"})
			r.WaitConsuming()
			stop(r)
			d.Must(d.Client.Delete(d.Queue))
			r.WaitLog("waiting", "why", "queue-missing")
			text := r.PublicText()
			must.Contain(t, text, "There is no such queue", "are lost")
			must.Omit(t, text, "stay in the queue")
			d.Outage(time.Second)
			d.Declare(d.Queue)
			r.WaitStatus("no longer missing its queue", func(st fixture.Status) bool {
				return !slices.ContainsFunc(st.Missing, func(line string) bool { return fixture.ContainsAll(line, []string{"are lost"}) })
			})
		})
	}
}
