//go:build servers

package guarantees

import (
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/testkit"
)

// killPoint is a moment in the life of a delivery at which the replica is killed.
type killPoint struct {
	name    string
	posted  bool // the service had the POST
	known   bool // the success was on record
	killAt  func(d *fixture.Deployment, r *fixture.Replica, b *testkit.Barrier)
	barrier func(d *fixture.Deployment, l fixture.Proxies) *testkit.Barrier // nil: the service holds
}

func killPoints() []killPoint {
	atBarrier := func(_ *fixture.Deployment, r *fixture.Replica, b *testkit.Barrier) { r.KillAt(b) }
	return []killPoint{
		{
			name: "after the claim, before the POST", killAt: atBarrier,
			barrier: func(d *fixture.Deployment, l fixture.Proxies) *testkit.Barrier {
				return l.Store.Barrier(testkit.ToClient, d.OnRecord("claim", "a"))
			},
		},
		{
			name: "during the POST", posted: true,
			barrier: func(*fixture.Deployment, fixture.Proxies) *testkit.Barrier { return nil },
			killAt: func(d *fixture.Deployment, r *fixture.Replica, _ *testkit.Barrier) {
				d.Begun("a", 1)
				r.MustKill()
			},
		},
		{
			name: "after the answer, before the record", posted: true, killAt: atBarrier,
			barrier: func(d *fixture.Deployment, l fixture.Proxies) *testkit.Barrier {
				return l.Store.Barrier(testkit.ToServer, d.OnRecord("succeed", "a"))
			},
		},
		{
			name: "after the record, before the ack", posted: true, known: true, killAt: atBarrier,
			barrier: func(d *fixture.Deployment, l fixture.Proxies) *testkit.Barrier {
				return l.AMQP.Barrier(testkit.ToServer, testkit.BasicAck())
			},
		},
	}
}

// crash kills the first replica at the point, with one message on the way, and starts a second one with the same settings. It returns when the message
// was published.
func (p killPoint) crash(t *testing.T, settings fixture.Env) (*fixture.Deployment, time.Time) {
	t.Helper()
	d := fixture.Deploy(t, shared, func(r testkit.Received) testkit.Action {
		return testkit.Action{Hang: p.name == "during the POST" && r.Number == 1}
	})
	l := d.NewProxies()
	barrier := p.barrier(d, l)
	killed := d.Start(l.Env, takeover, settings)
	published := time.Now()
	d.Publish("a")
	p.killAt(d, killed, barrier)
	d.Start(takeover, settings)
	return d, published
}

// Catches: ack before record or before the answer (the message is lost), a takeover before the request deadline, a takeover that
// forgets that the outcome is unknown, a success recorded after the ack.
func TestG1KillThenRetry(t *testing.T) {
	t.Parallel()
	for _, point := range killPoints() {
		t.Run(point.name, func(t *testing.T) {
			t.Parallel()
			d, published := point.crash(t, fixture.RetryPolicy)
			switch {
			case point.known:
				d.Settled()
				d.Once("a")
			case point.posted:
				d.AnsweredBy("a", 2)
				d.Settled()
				posts := d.Posts("a", 2)
				d.Repeated(posts[0], posts[1])
			default: // indistinguishable from a kill during the POST
				d.Answered("a")
				d.Settled()
				only := d.Posts("a", 1)[0]
				d.Flagged(only, 2)
				if waited := only.Began.Sub(published); waited < requestTimeout {
					t.Errorf("the message was taken over %v after it was published, before the request deadline", waited)
				}
			}
			d.NoDeadLetters()
		})
	}
}

// Catches: a resend by default at a takeover, a dead letter without its record, a known success treated as unknown.
func TestG4KillThenDeadLetter(t *testing.T) {
	t.Parallel()
	for _, point := range killPoints() {
		t.Run(point.name, func(t *testing.T) {
			t.Parallel()
			d, _ := point.crash(t, nil)
			if point.known {
				d.Settled()
				d.Once("a")
				d.NoDeadLetters()
				return
			}
			d.DeadLetter("a", "unknown-outcome")
			d.Publish("a") // nor does a copy bring it back to work
			d.DeadLetter("a", "unknown-outcome")
			d.Settled()
			if point.posted {
				d.Posts("a", 1)
			} else {
				d.Posts("a", 0)
			}
		})
	}
}

// Catches: a dead letter published before the record says so, or the message acked before its dead letter is confirmed.
func TestG1KillWhileDeadLettering(t *testing.T) {
	t.Parallel()
	for _, point := range []struct {
		name    string
		letters int // that the dead letters then hold
		barrier func(d *fixture.Deployment, l fixture.Proxies) *testkit.Barrier
	}{
		{"before dead is recorded", 1, func(d *fixture.Deployment, l fixture.Proxies) *testkit.Barrier {
			return l.Store.Barrier(testkit.ToServer, d.OnRecord("bury", "a"))
		}},
		{"after dead is recorded, before the dead letter", 1, func(d *fixture.Deployment, l fixture.Proxies) *testkit.Barrier {
			return l.AMQP.Barrier(testkit.ToServer, testkit.BasicPublish(d.Dead))
		}},
		{"after the dead letter, before its confirm", 2, func(_ *fixture.Deployment, l fixture.Proxies) *testkit.Barrier {
			return l.AMQP.Barrier(testkit.ToClient, testkit.BasicAck())
		}},
		{"after the confirm, before the ack", 2, func(_ *fixture.Deployment, l fixture.Proxies) *testkit.Barrier {
			return l.AMQP.Barrier(testkit.ToServer, testkit.BasicAck())
		}},
	} {
		t.Run(point.name, func(t *testing.T) {
			t.Parallel()
			d := fixture.Deploy(t, shared, fixture.Always(testkit.Action{Status: 400}))
			l := d.NewProxies()
			barrier := point.barrier(d, l)
			undead := l.Store.Barrier(testkit.ToServer, d.OnRecord("undead", "a")) // it follows an ack that was written
			killed := d.Start(l.Env, takeover)
			d.Publish("a")
			killed.KillAt(barrier)
			undead.Drop()
			d.Start(takeover)
			letters := d.DeadLetters(point.letters)
			d.Settled()
			d.Posts("a", 1)
			reason := "rejected"
			if point.name == "before dead is recorded" {
				reason = "unknown-outcome" // the 400 was never recorded
			}
			d.DeadLettersAre(letters, "a", reason)
			d.NoDeadLetters() // no more of them
		})
	}
}

// Catches: the record of a dead letter deleted when its ack was written rather than received: with the connection the ack is lost, the message
// comes back, and nothing says any more that it is dead.
func TestG1AckOfADeadLetterLost(t *testing.T) {
	underBothPolicies(t, func(t *testing.T, policy fixture.Env) {
		d := fixture.Deploy(t, shared, fixture.Always(testkit.Action{Status: 400}))
		d.Defaults = policy
		l := d.NewProxies()
		ack := l.AMQP.Barrier(testkit.ToServer, testkit.BasicAck())
		d.Start(l.Env)
		d.Publish("a")
		d.Must(ack.Wait(d.Ctx))
		d.Outage(500 * time.Millisecond) // time to delete what must not be deleted yet
		ack.Drop()
		letters := d.DeadLetters(2)
		d.Settled()
		d.Posts("a", 1)
		d.DeadLettersAre(letters, "a", "rejected")
	})
}
