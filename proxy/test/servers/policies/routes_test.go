//go:build e2e

package policies

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"sync/atomic"
	"testing"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
)

const (
	dlxKey      = "dead-letter-exchange"
	dlxRouteKey = "dead-letter-routing-key"
	anHour      = 3_600_000
)

// Catches: a route that loses messages without a warning, and a remedy that ends the warning but not the loss.
func TestRouteAdviceEndsTheLoss(t *testing.T) {
	t.Parallel()
	const bindName = `bind the queue orders-failed to the exchange orders-dlx with the routing key "orders"`
	keepsExpired := func(r routing) {
		r.publishBothKeys()
		r.WaitDepth(r.full("orders-failed"), 2)
	}
	retries := func(r routing) { r.rejectBothKeys("orders") }

	for name, c := range map[string]struct {
		build   func(routing)
		rejects bool
		noAPI   bool
		beside  bool     // another program consumes, so no replica binds its dead-letter queue
		says    []string // check has all, and the log the first
		omits   []string
		follow  func(r routing, advice string) // default: add the advised bindings
		then    func(routing)                  // default: rejected messages reach orders-failed
	}{
		"bound by the original key, reject mode": {
			build: func(r routing) {
				r.addSource(fixture.Object{dlxKey: "orders-dlx"})
				r.addDeadLetterExchange("direct", "created")
			},
			rejects: true,
			says:    []string{bindName, "fail queue orders"},
		},
		"bound by the original key, another consumer": {
			build: func(r routing) {
				r.addSource(fixture.Object{"queue-type": "quorum"})
				r.setPolicy("orders", "^orders$", 0, fixture.Object{dlxKey: "orders-dlx"})
				r.addDeadLetterExchange("topic", "created.#")
			},
			beside: true,
			says:   []string{bindName, "warn queue orders", "rejected by another consumer"},
		},
		"bound by the original key, TTL": {
			build: func(r routing) {
				r.addSource(fixture.Object{dlxKey: "orders-dlx", "message-ttl": 100})
				r.addDeadLetterExchange("direct", "created")
			},
			beside: true,
			says:   []string{`no dead-letter exchange keeps it if its routing key is "orders"`, bindName},
			then:   keepsExpired,
		},
		"TTL without an exchange": {
			build: func(r routing) { r.addSource(fixture.Object{"message-ttl": 100}) },
			says:  []string{`the publishers' routing keys and the routing key "orders"`, "in a policy for ^orders$"},
			follow: func(r routing, _ string) {
				r.addDeadLetterExchange("direct", "created", "orders")
				r.setPolicy("orders", "^orders$", 0, fixture.Object{dlxKey: "orders-dlx"})
			},
			then: keepsExpired,
		},
		"a delay queue returns by key": {
			build: func(r routing) {
				r.addSource(fixture.Object{dlxKey: "orders-dlx"})
				r.addRetryLoop("created")
			},
			says: []string{`bind the queue orders to the exchange orders-requeue with the routing key "orders"`},
			then: retries,
		},
		"TTL in a retry loop": {
			build: func(r routing) {
				r.addSource(nil)
				r.setPolicy("orders", "^orders$", 0, fixture.Object{dlxKey: "orders-dlx", "message-ttl": 100})
				r.addRetryLoop("#")
			},
			says:   []string{"drops such a message as a cycle"},
			follow: routing.runAdvisedCommand,
			then:   retries,
		},
		"a retry loop on one exchange": {
			build: func(r routing) {
				r.addSource(nil)
				r.setPolicy("orders", "^orders$", 0, fixture.Object{dlxKey: "orders-work", dlxRouteKey: "retry", "message-ttl": anHour})
				r.addQueue("orders-delay", fixture.Object{dlxKey: "orders-work", dlxRouteKey: "created"})
				r.setPolicy("orders-delay", "^orders-delay$", 0, fixture.Object{"message-ttl": 100})
				r.addBinding("orders-work", "retry", "orders-delay")
			},
			says:   []string{"as a cycle"},
			omits:  []string{"orders-delay"},
			follow: routing.runAdvisedCommand,
			then:   retries,
		},
		"a TTL shared with the delay queue": {
			build: func(r routing) {
				r.addSource(fixture.Object{dlxKey: "", dlxRouteKey: "orders-delay"})
				r.addQueue("orders-delay", fixture.Object{dlxKey: "", dlxRouteKey: "orders"})
				r.setPolicy("orders", "^orders(-delay)?$", 0, fixture.Object{"message-ttl": 100})
			},
			says:  []string{"narrow its pattern so that it leaves out orders and still matches the others"},
			omits: []string{"rabbitmqctl"},
			follow: func(r routing, _ string) {
				r.setPolicy("orders", "^orders-delay$", 0, fixture.Object{"message-ttl": 100})
			},
			then: retries,
		},
		"the destination drops its oldest": {
			build: func(r routing) {
				r.addSource(fixture.Object{dlxKey: "orders-dlx"})
				r.addDeadLetterExchange("fanout", "")
				r.setPolicy("orders", "^orders-failed$", 0, fixture.Object{"max-length": 1, "overflow": "drop-head"})
			},
			rejects: true,
			says:    []string{"remove the key from the policy"},
			follow:  routing.runAdvisedCommand,
		},
		"the destination refuses": {
			build: func(r routing) {
				r.addSource(fixture.Object{dlxKey: "orders-dlx"})
				r.addDeadLetterExchange("fanout", "")
				r.setPolicy("orders", "^orders-", 0, fixture.Object{"max-length": 1, "overflow": "reject-publish"})
			},
			rejects: true,
			says:    []string{"that the full queue refuses", "add a copy of the policy orders with the pattern ^orders-failed$, a higher priority and no max-length"},
			follow: func(r routing, _ string) {
				r.setPolicy("orders-copy", "^orders-failed$", 1, fixture.Object{"overflow": "reject-publish"})
			},
		},
		"a length limit shared with the source": {
			build: func(r routing) {
				r.addSource(nil)
				r.addDeadLetterExchange("fanout", "")
				r.setPolicy("orders", `^orders($|\.)`, 0, fixture.Object{dlxKey: "orders-dlx", "max-length": 5, "overflow": "drop-head"})
			},
			says:  []string{"every publisher uses confirms and resends", "leave the shared policy as it is", "queues rabbitonce-orders "},
			omits: []string{"queues orders "},
			follow: func(r routing, _ string) {
				r.setPolicy("orders", "^orders$", 0, fixture.Object{dlxKey: "orders-dlx", "max-length": 5, "overflow": "drop-head"})
			},
			then: func(r routing) {
				r.Publish(fixture.IDs("order", 8)...)
				r.WaitDepth(r.Queue, 5)
				r.WaitDepth(r.full("orders-failed"), 3)
			},
		},
		"a shared exchange": {
			build: func(r routing) {
				r.addSource(fixture.Object{dlxKey: "orders-dlx"})
				r.addQueue("orders-failed", fixture.Object{"message-ttl": anHour})
				r.addDeadLetterExchange("direct", "created", "orders")
				for _, other := range fixture.IDs("orders-another", 5) {
					r.addQueue(other, fixture.Object{"message-ttl": anHour})
					r.addBinding("orders-dlx", "another", other)
				}
			},
			rejects: true,
			says:    []string{"export them first", "warn dead letters orders-failed", "without x-message-ttl"},
			omits:   []string{"orders-another", "run empty"},
			follow: func(r routing, _ string) {
				r.addQueue("orders-failed", nil)
				r.addDeadLetterExchange("direct", "created", "orders")
			},
		},
		"TTL and a missing exchange, no API": {
			build:  func(r routing) { r.addSource(fixture.Object{dlxKey: "orders-dlx", "message-ttl": 100}) },
			noAPI:  true,
			says:   []string{"no dead-letter exchange keeps it", `declare the exchange and bind a queue to it with the routing key "orders"`},
			follow: func(r routing, _ string) { r.addDeadLetterExchange("direct", "orders", "created") },
			then:   keepsExpired,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRouting(t)
			c.build(r)
			settings := r.routeSettings(c.rejects, !c.noAPI)

			stopOther := func() {}
			if c.beside {
				stopOther = r.startIdleConsumer()
			}

			advice := r.wantDangers(settings, c.says...)
			must.Omit(t, advice, c.omits...)
			replica := r.Start(settings)
			r.logsDanger(replica, c.says[0])
			replica.Terminate()
			stopOther()
			must.Omit(t, replica.Logs.Text(), gapClosed)

			if c.follow == nil {
				c.follow = routing.addAdvisedBindings
			}
			c.follow(r, advice)
			r.wantDangers(settings)

			if c.then == nil {
				r.rejectBothKeys("orders-failed")
			} else {
				c.then(r)
			}
		})
	}
}

// Catches: a reject into a dead-letter exchange that only seems to lead to a queue.
func TestNoRejectGoesIntoADeadEnd(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		build     func(routing)
		noAPI     bool
		soundFrom int // the version of the broker from which this is no dead end
		says      string
		follow    func(r routing, advice string)
	}{
		"a policy without an alternate exchange": {
			build: func(r routing) {
				r.addSource(nil)
				r.addDeadLetterExchange("direct")
				r.setPolicy("orders", "^orders", 0, fixture.Object{dlxKey: "orders-dlx"})
			},
			says:   "the exchange orders-dlx has no binding",
			follow: routing.addAdvisedBindings,
		},
		"an unbound dead-letter routing key": {
			build: func(r routing) {
				r.addSource(fixture.Object{dlxKey: "orders-dlx", dlxRouteKey: "dead"})
				r.addDeadLetterExchange("direct", "created", "orders")
			},
			says:   `has no binding for "dead"`,
			follow: routing.addAdvisedBindings,
		},
		"an exchange without queues behind it": {
			build: func(r routing) {
				r.addSource(fixture.Object{dlxKey: "orders-dlx"})
				r.addDeadLetterExchange("fanout")
				r.addExchange("orders-next", "topic")
				r.addExchangeBinding("orders-dlx", "orders-next")
			},
			says:   "the exchange orders-next has no binding",
			follow: routing.addAdvisedBindings,
		},
		"the default exchange without a key": {
			build: func(r routing) { r.addSource(fixture.Object{dlxKey: ""}) },
			says:  "set dead-letter-routing-key to the name of a queue",
			follow: func(r routing, _ string) {
				r.setPolicy("orders", "^orders$", 0, fixture.Object{dlxRouteKey: "orders-failed"})
			},
		},
		"a missing exchange, no API": {
			build:  func(r routing) { r.addSource(fixture.Object{dlxKey: "orders-dlx"}) },
			noAPI:  true,
			says:   "declare the exchange and bind a queue to it",
			follow: func(r routing, _ string) { r.addDeadLetterExchange("direct", "orders", "created") },
		},
		"a policy that a classic queue skips": {
			build: func(r routing) {
				r.addSource(nil)
				r.addDeadLetterExchange("fanout", "")
				r.setPolicy("orders", "^orders$", 0, fixture.Object{dlxKey: "orders-dlx", "queue-leader-locator": "balanced"})
			},
			soundFrom: 400,
			says:      "A classic queue skips all of the policy orders, because it has queue-leader-locator",
			follow: func(r routing, _ string) {
				r.setPolicy("orders-own", "^orders$", 1, fixture.Object{dlxKey: "orders-dlx"})
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRouting(t)
			c.build(r)
			settings := r.routeSettings(true, !c.noAPI)
			r.publishFresh("a")

			if c.soundFrom == 0 || fixture.BrokerVersion(t) < c.soundFrom {
				advice := r.wantDangers(settings, "fail queue orders", c.says)
				holding := r.Start(settings)
				holding.WaitMissing("would drop")
				holding.Terminate()
				c.follow(r, advice)
			}

			r.wantDangers(settings)
			r.Start(settings)
			takeRejected(r.Deployment, r.full("orders-failed"), "a")
			r.Posts("a", 1)
		})
	}
}

// Catches: a warning or a refusal for a route that the broker serves.
func TestASoundRouteGetsNoWarning(t *testing.T) {
	t.Parallel()
	for name, build := range map[string]func(routing){
		"topic":   func(r routing) { r.addDeadLetterExchange("topic", "#.*") },
		"headers": func(r routing) { r.addDeadLetterExchange("headers", "") },
		"an alternate exchange by argument": func(r routing) {
			arguments := fixture.Object{"alternate-exchange": r.full("orders-next")}
			r.Manage(http.MethodPut, r.full("exchanges/%2F/orders-dlx"), fixture.Object{"type": "direct", "durable": true, "arguments": arguments}, nil)
		},
		"an alternate exchange by policy": func(r routing) {
			r.addDeadLetterExchange("direct", "created")
			r.setPolicy("orders", "^orders-dlx$", 0, fixture.Object{"alternate-exchange": "orders-next"})
		},
		"exchanges bound to each other": func(r routing) {
			r.addDeadLetterExchange("fanout")
			r.addExchangeBinding("orders-dlx", "orders-next")
			r.addExchangeBinding("orders-next", "orders-dlx")
		},
		"at least once into a limit": func(r routing) {
			r.addSource(fixture.Object{"queue-type": "quorum", dlxKey: "orders-dlx", "dead-letter-strategy": "at-least-once", "overflow": "reject-publish"})
			r.addQueue("orders-failed", fixture.Object{"max-length": 2, "overflow": "reject-publish"})
			r.addDeadLetterExchange("fanout", "")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRouting(t)
			r.addSource(fixture.Object{dlxKey: "orders-dlx", "message-ttl": anHour})
			r.addExchange("orders-next", "fanout")
			r.addBinding("orders-next", "", "orders-failed")
			build(r)
			settings := r.routeSettings(true, true)

			r.wantDangers(settings)
			r.Start(settings)
			r.publishBothKeys()
			r.WaitDepth(r.full("orders-failed"), 2)
		})
	}
}

// Catches: a reject on trust, because the management API was down at the start.
func TestARejectWaitsForTheFirstReading(t *testing.T) {
	t.Parallel()
	r := newRouting(t)
	r.addSource(nil)
	api, err := url.Parse(r.Broker.ManagementURL)
	r.Must(err)
	proxy := httputil.NewSingleHostReverseProxy(api)
	proxy.Transport = &http.Transport{DisableKeepAlives: true}

	var up atomic.Bool
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		if !up.Load() {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		proxy.ServeHTTP(w, request)
	}))
	t.Cleanup(front.Close)
	settings := rejecting.With(fixture.Env{"RABBITMQ_MANAGEMENT_URL": front.URL})

	r.wantDangers(settings, "fail queue orders: policies have not been read yet")
	replica := r.Start(settings)
	r.publishFresh("a")
	replica.WaitMissing("policies have not been read yet")

	r.addDeadLetterExchange("fanout", "")
	r.setPolicy("orders", "^orders$", 0, fixture.Object{dlxKey: "orders-dlx"})
	up.Store(true)
	takeRejected(r.Deployment, r.full("orders-failed"), "a")
	r.Posts("a", 1)
}

// Catches: silence about a failing message that circles through the team's delay queue for good.
func TestAnEndlessRetryLoopIsReported(t *testing.T) {
	t.Parallel()
	r := newRouting(t)
	r.addSource(fixture.Object{dlxKey: "orders-dlx"})
	r.addRetryLoop("#")
	settings := r.routeSettings(true, true)
	r.wantDangers(settings, "warn queue orders", "leads back to orders", "set DEADLETTER_MODE=queue")

	settings["DEADLETTER_MODE"] = "queue"
	r.wantDangers(settings)
	r.Declare(r.Dead)
	r.Start(settings)
	r.publishFresh("a")
	r.WaitDepth(r.Dead, 1)
	r.Posts("a", 1)
}

// Catches: a claim about policies or bindings that only the management API could support.
func TestAdviceWithoutTheAPIClaimsNoPolicy(t *testing.T) {
	t.Parallel()
	r := newRouting(t)
	r.addSource(fixture.Object{"message-ttl": anHour})
	r.addDeadLetterExchange("fanout", "")
	r.setPolicy("orders", "^orders$", 0, fixture.Object{dlxKey: "orders-dlx"})

	r.wantDangers(nil, "unless a policy sets one", "let rabbitonce read policies", "change any consumer or publisher that declares it")
	r.wantDangers(r.asReader())

	r.addSource(fixture.Object{dlxKey: "orders-dlx"})
	r.wantDangers(nil)
	report := r.RunCommand(nil, "check", "--json", "--timeout", "1m").Out
	must.Contain(t, r.brief(report), `to the exchange orders-dlx with the routing key \"orders\"`)
}
