package status

import (
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/fakebroker"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

const droppedQueue = "dropped"

// keepingDropped adds a dead-letter exchange that leads to droppedQueue.
func keepingDropped(arguments amqp.Table) amqp.Table {
	all := amqp.Table{"x-dead-letter-exchange": "", "x-dead-letter-routing-key": droppedQueue}
	maps.Copy(all, arguments)
	return all
}

// runWithLimits runs a case in a world that has droppedQueue.
func runWithLimits(t *testing.T, name string, arguments amqp.Table, settings []string, test func(*testing.T, *world.World)) {
	world.RunCase(t, name, world.Options{Arguments: arguments, Environ: settings}, func(t *testing.T, w *world.World) {
		w.Declare(droppedQueue, nil)
		test(t, w)
	})
}

func countDropped(w *world.World) int { return len(w.Broker.Messages(droppedQueue)) }

// stopCause is a way to stop a queue.
type stopCause struct {
	notice   string
	settings []string
	set      func(w *world.World, r *world.Replica, on bool)
}

func stopCauses() map[string]stopCause {
	serviceDown := func(w *world.World, _ *world.Replica, on bool) { w.SetDown(world.ServiceAddress, on) }
	storeDown := func(w *world.World, _ *world.Replica, on bool) { w.SetStoreDown(on) }
	paused := func(_ *world.World, r *world.Replica, on bool) { r.SetPaused(on) }
	ordered := []string{"ORDERING=queue", world.RetryUnknown, "PREFETCH=1"}

	return map[string]stopCause{
		"service outage":          {notice: "service", set: serviceDown},
		"service outage, ordered": {notice: "service", settings: ordered, set: serviceDown},
		"store outage":            {notice: "store", settings: []string{"PREFETCH=4"}, set: storeDown},
		"pause":                   {notice: "paused", set: paused},
		"pause, ordered":          {notice: "paused", settings: ordered, set: paused},
		"pause of all replicas": {notice: "paused", set: func(w *world.World, _ *world.Replica, on bool) {
			command := map[bool]string{true: "pause", false: "resume"}[on]
			w.Want("the exit code", w.Command(command, world.Queue, "--all-replicas").Code, 0)
			time.Sleep(3 * time.Second)
		}},
		"broker out of reach": {notice: "broker", set: func(w *world.World, r *world.Replica, on bool) {
			w.SetDown(world.BrokerAddress, on)
			story.CutFromBroker(w, r.Name)
		}},
		"consumer cancelled in a store outage": {
			notice: "store", settings: []string{"PREFETCH=4"},
			set: func(w *world.World, _ *world.Replica, on bool) {
				w.SetStoreDown(on)
				if on {
					time.AfterFunc(12*time.Second, func() { w.Broker.CancelConsumers(world.Queue) })
				}
			},
		},
	}
}

func TestAStopThatOutlastsTheTTLWarnsDuringAndAfterIt(t *testing.T) {
	for name, cause := range stopCauses() {
		for ttl, text := range map[time.Duration]string{20 * time.Second: "20 s", 2 * time.Minute: "2 min"} {
			runWithLimits(t, name+" under "+text, keepingDropped(story.ExpiringAfter(ttl)), cause.settings, func(t *testing.T, w *world.World) {
				r := story.StartSettled(w, "first")
				ids := world.IDs("order", 30)

				cause.set(w, r, true)
				w.Publish(ids...)
				time.Sleep(ttl - 8*time.Second)
				meanwhile := story.ShownNotice(r, cause.notice).Meanwhile
				must.Contain(t, meanwhile, "a TTL of "+text, "go to the queue's dead-letter exchange")
				must.Omit(t, meanwhile, "nothing is dead-lettered")
				w.Want("the warning before the TTL", story.ShownNotice(r, "dropped").What, "")

				time.Sleep(33 * time.Second)
				w.Want("the broker has dropped some", countDropped(w) > 0, true)
				w.Want("the warning during the stop", story.ShownNotice(r, "dropped").What, story.MayHaveDropped)

				cause.set(w, r, false)
				time.Sleep(14 * time.Minute)
				must.Contain(t, story.StatusPageOf(r), "The broker may have dropped messages", "outlasted its TTL of "+text)
				w.WantLogged(1, story.MayHaveDropped, "level=WARN", "notice=dropped")

				redrive := story.ShownNotice(r, "dropped").RemedyFor(world.Queue).Commands()[0]
				w.Want("the exit code of "+redrive, w.Command(strings.Fields(redrive)[1:]...).Code, 0)
				time.Sleep(2 * time.Minute)
				w.WantOnce(ids...)
				w.Want("the warning after 15 minutes", story.ShownNotice(r, "dropped").What, "")
			})
		}
	}
}

func TestAStopThatFillsTheQueueWarnsDuringAndAfterIt(t *testing.T) {
	for name, cause := range stopCauses() {
		if cause.notice == "broker" { // no count is possible
			continue
		}

		runWithLimits(t, name, keepingDropped(amqp.Table{"x-max-length": int64(20)}), cause.settings, func(t *testing.T, w *world.World) {
			r := story.StartSettled(w, "first")

			cause.set(w, r, true)
			w.Publish(world.IDs("early", 10)...)
			time.Sleep(time.Minute)
			must.Contain(t, story.ShownNotice(r, cause.notice).Meanwhile, "a limit of 20 messages", "drops the oldest")
			w.Want("the warning below the limit", story.ShownNotice(r, "dropped").What, "")

			w.Publish(world.IDs("late", 20)...)
			time.Sleep(10 * time.Second)
			must.Contain(t, story.ShownNotice(r, "dropped").Said, "filled it to its limit of 20 messages")

			cause.set(w, r, false)
			time.Sleep(time.Minute)
			redrive := story.ShownNotice(r, "dropped").RemedyFor(world.Queue).Commands()[0]
			w.Want("the exit code of "+redrive, w.Command(strings.Fields(redrive)[1:]...).Code, 0)
			time.Sleep(time.Minute)
			w.WantOnce(slices.Concat(world.IDs("early", 10), world.IDs("late", 20))...)
		})
	}
}

func TestTheWarningRecoversWhatAFullQueueRefusedIntoItsExchange(t *testing.T) {
	arguments := keepingDropped(amqp.Table{"x-queue-type": "classic", "x-max-length": int64(20), "x-overflow": "reject-publish-dlx"})

	runWithLimits(t, "reject-publish-dlx", arguments, nil, func(t *testing.T, w *world.World) {
		r := story.StartSettled(w, "first")
		ids := world.IDs("order", 30)

		r.SetPaused(true)
		time.Sleep(2 * time.Second)
		for _, id := range ids {
			w.Publish(id)
		}
		time.Sleep(time.Minute)
		must.Contain(t, story.ShownNotice(r, "paused").Meanwhile, "refuses new messages", "go to the queue's dead-letter exchange")

		r.SetPaused(false)
		time.Sleep(time.Minute)
		notice := story.ShownNotice(r, "dropped")
		must.Omit(t, notice.Meanwhile, "are lost")

		redrive := notice.RemedyFor(world.Queue).Commands()[0]
		w.Want("the exit code of "+redrive, w.Command(strings.Fields(redrive)[1:]...).Code, 0)
		time.Sleep(time.Minute)
		w.WantOnce(ids...)
	})
}

func TestAStopThatHoldsDeliveriesBeyondTheTTLWarnsOnlyIfItReturnsThem(t *testing.T) {
	for name, c := range map[string]struct {
		play    func(*world.World)
		dropped int
	}{
		"they stay":                 {play: func(*world.World) {}},
		"the consumer is cancelled": {play: func(w *world.World) { w.Broker.CancelConsumers(world.Queue) }, dropped: 3},
	} {
		runWithLimits(t, name, keepingDropped(story.ExpiringAfter(20*time.Second)), nil, func(_ *testing.T, w *world.World) {
			story.StartSettled(w, "first")
			w.SetStoreDown(true)
			w.Publish("a", "b", "c")
			time.Sleep(32 * time.Second)

			c.play(w)
			time.Sleep(10 * time.Second)
			w.SetStoreDown(false)
			time.Sleep(time.Minute)

			w.Want("dropped messages", countDropped(w), c.dropped)
			w.WantLogged(min(c.dropped, 1), story.MayHaveDropped)
		})
	}
}

func TestTheBrakeNamesTheTTLWhileItHoldsAllMessages(t *testing.T) {
	runWithLimits(t, "a day", story.ExpiringAfter(24*time.Hour), nil, func(t *testing.T, w *world.World) {
		w.Handle(world.Always(world.Reply{Status: http.StatusUnprocessableEntity}))
		r := w.Start("first")
		w.Publish(world.IDs("order", 100)...)
		time.Sleep(5 * time.Minute)

		must.Contain(t, story.ShownNotice(r, "brake").Meanwhile, "a TTL of 1 d")
		w.Want("the warning", story.ShownNotice(r, "dropped").What, "")
	})
}

func TestTheWarningSaysWhatBecameOfTheMessages(t *testing.T) {
	const redriveExpired = "rabbitonce redrive orders --from dropped --reason broker-expired --since "
	ttl := story.ExpiringAfter(20 * time.Second)
	toExchange := amqp.Table{"x-message-ttl": int64(20_000), "x-dead-letter-exchange": "dlx"}
	withAPI := []string{story.WithManagement}

	for name, c := range map[string]struct {
		arguments amqp.Table
		policy    map[string]any
		settings  []string
		says      []string
		omits     string
	}{
		"no exchange": {arguments: ttl, settings: withAPI, says: []string{"are lost, because", "with the same IDs"}, omits: "redrive"},
		"unread policies": {
			arguments: ttl,
			says:      []string{"are lost, unless a policy", "rabbitmqctl list_policies -p /", "--from NAME"}, omits: "list_bindings",
		},
		"unread bindings": {
			arguments: toExchange,
			says:      []string{`the exchange "dlx"`, "rabbitmqctl list_bindings -p /", "--from NAME"}, omits: "are lost",
		},
		"known bindings": {arguments: toExchange, settings: withAPI, says: []string{redriveExpired}, omits: "NAME"},
		"all in a policy": {
			policy: map[string]any{"message-ttl": 20_000, "dead-letter-exchange": "dlx"}, settings: withAPI,
			says: []string{redriveExpired}, omits: "are lost",
		},
		"an exchange without a binding": {
			arguments: amqp.Table{"x-message-ttl": int64(20_000), "x-dead-letter-exchange": "unbound"}, settings: withAPI,
			says: []string{"are lost, because"}, omits: "redrive",
		},
		"reject-publish": {
			arguments: keepingDropped(amqp.Table{"x-max-length": int64(5), "x-overflow": "reject-publish"}),
			says:      []string{"refused new messages", "publishers' logs"}, omits: "redrive",
		},
		"reject-publish-dlx without an exchange": {
			arguments: amqp.Table{"x-queue-type": "classic", "x-max-length": int64(5), "x-overflow": "reject-publish-dlx"}, settings: withAPI,
			says: []string{"refused new messages", "publishers' logs"}, omits: "redrive",
		},
	} {
		runWithLimits(t, name, c.arguments, c.settings, func(t *testing.T, w *world.World) {
			w.Broker.DeclareExchange("unbound", "fanout")
			w.Broker.DeclareExchange("dlx", "fanout")
			w.Broker.Bind("dlx", "", droppedQueue)
			if c.policy != nil {
				w.Broker.SetPolicy(fakebroker.Policy{Name: "shop", Pattern: "^orders$", Definition: c.policy})
			}
			r := story.StartSettled(w, "first")

			r.SetPaused(true)
			time.Sleep(2 * time.Second)
			for _, id := range world.IDs("order", 30) {
				w.Publish(id)
			}
			time.Sleep(45 * time.Second)
			r.SetPaused(false)
			time.Sleep(time.Minute)

			notice := story.ShownNotice(r, "dropped")
			text := notice.Meanwhile + " " + notice.RemedyFor(world.Queue).String()
			must.Contain(t, text, c.says...)
			must.Omit(t, text, c.omits)

			report := strings.Join(strings.Fields(r.Command("check").Stdout), " ")
			must.Contain(t, report, "warn process of orders "+story.MayHaveDropped, notice.RemedyFor(world.Queue).String())
		})
	}
}

func TestAStopThatCostsNoMessageRaisesNoWarning(t *testing.T) {
	steadily := func(w *world.World, length time.Duration) {
		for _, id := range world.IDs("order", int(length/time.Second)) {
			w.Publish(id)
			time.Sleep(time.Second)
		}
	}
	besideAReplica := func(w *world.World, r *world.Replica) {
		story.StartSettled(w, "second")
		r.SetPaused(true)
		steadily(w, 3*time.Minute)
	}
	shortTTL := story.ExpiringAfter(20 * time.Second)

	for name, c := range map[string]struct {
		arguments amqp.Table
		play      func(*world.World, *world.Replica)
	}{
		"shorter than the TTL": {story.ExpiringAfter(2 * time.Minute), func(w *world.World, r *world.Replica) {
			r.SetPaused(true)
			steadily(w, 110*time.Second)
		}},
		"of an empty queue": {shortTTL, func(_ *world.World, r *world.Replica) {
			r.SetPaused(true)
			time.Sleep(5 * time.Minute)
		}},
		"with messages only near its end": {story.ExpiringAfter(time.Minute), func(w *world.World, r *world.Replica) {
			r.SetPaused(true)
			time.Sleep(5 * time.Minute)
			steadily(w, 50*time.Second)
		}},
		"by a brake whose single turns keep the queue empty": {story.ExpiringAfter(2 * time.Minute), func(w *world.World, _ *world.Replica) {
			w.Publish("good")
			time.Sleep(5 * time.Second)

			w.Handle(world.Always(story.QuickRejection))
			w.Publish(world.IDs("bad", 50)...)
			for _, id := range world.IDs("later", 40) {
				time.Sleep(5 * time.Second)
				w.Publish(id)
			}
		}},
		"beside a healthy replica":                       {shortTTL, besideAReplica},
		"beside a healthy replica, under a very low TTL": {story.ExpiringAfter(4 * time.Second), besideAReplica},
		"beside a healthy standby": {
			amqp.Table{"x-message-ttl": int64(20_000), "x-single-active-consumer": true}, besideAReplica,
		},
		"beside a replica with a backlog": {story.ExpiringAfter(time.Minute), func(w *world.World, r *world.Replica) {
			w.Handle(world.Always(world.Reply{Status: http.StatusOK, Delay: time.Second}))
			story.StartSettled(w, "second", "FORWARD_CONCURRENCY=1", "PREFETCH=1")
			r.SetPaused(true)
			w.Publish(world.IDs("backlog", 10)...)
			steadily(w, 3*time.Minute)
		}},
		"beside another program with a backlog": {story.ExpiringAfter(time.Minute), func(w *world.World, r *world.Replica) {
			w.StartOtherConsumer(1, time.Second)
			time.Sleep(time.Minute)
			r.SetPaused(true)
			time.Sleep(time.Second)
			w.Publish(world.IDs("backlog", 10)...)
			steadily(w, 3*time.Minute)
		}},
	} {
		runWithLimits(t, name, keepingDropped(c.arguments), nil, func(_ *testing.T, w *world.World) {
			r := story.StartSettled(w, "first")
			c.play(w, r)
			r.SetPaused(false)
			time.Sleep(time.Minute)

			w.Want("dropped messages", countDropped(w), 0)
			w.WantLogged(0, story.MayHaveDropped)
		})
	}
}

func TestAPauseWarnsOfABacklogThatWasAlreadyOld(t *testing.T) {
	twoMinutes := keepingDropped(story.ExpiringAfter(2 * time.Minute))

	runWithLimits(t, "it expires early in the pause", twoMinutes, nil, func(_ *testing.T, w *world.World) {
		w.Handle(world.Always(world.Reply{Delay: 20 * time.Second}))
		r := story.StartSettled(w, "first")
		w.Publish(world.IDs("order", 60)...)
		time.Sleep(85 * time.Second)

		r.SetPaused(true)
		time.Sleep(4 * time.Minute)

		w.Want("messages were dropped", countDropped(w) > 0, true)
		w.Want("the warning", story.ShownNotice(r, "dropped").What, story.MayHaveDropped)
	})
}

func TestTheRedriveAfterAStopLeavesOutWhatExpiredBeforeIt(t *testing.T) {
	arguments := keepingDropped(story.ExpiringAfter(20 * time.Second))

	runWithLimits(t, "as printed", arguments, []string{story.WithManagement}, func(t *testing.T, w *world.World) {
		w.Publish(world.IDs("stale", 3)...)
		time.Sleep(5 * time.Minute)

		r := story.StartSettled(w, "first")
		r.SetPaused(true)
		time.Sleep(2 * time.Second)
		w.Publish("order")
		time.Sleep(45 * time.Second)
		r.SetPaused(false)
		time.Sleep(5 * time.Second)

		advice := story.ShownNotice(r, "dropped").RemedyFor(world.Queue)
		printed := regexp.MustCompile(`run rabbitonce (redrive .*?)\. `).FindStringSubmatch(advice.String())
		if printed == nil {
			t.Fatal("the warning prints no redrive")
		}
		w.Want("the exit code", w.Command(strings.Fields(printed[1])...).Code, 0)
		time.Sleep(5 * time.Second)

		w.WantRequests("order #1 200")
	})
}

func TestAnotherReplicaThatTakesNoMessagesDoesNotSilenceTheWarning(t *testing.T) {
	ttl := keepingDropped(story.ExpiringAfter(20 * time.Second))

	runWithLimits(t, "its service is down too", ttl, nil, func(_ *testing.T, w *world.World) {
		both := []*world.Replica{w.Start("first"), story.StartSettled(w, "second")}

		w.SetDown(world.ServiceAddress, true)
		w.Publish(world.IDs("order", 30)...)
		time.Sleep(45 * time.Second)
		w.SetDown(world.ServiceAddress, false)
		time.Sleep(time.Minute)

		w.Want("dropped messages", countDropped(w), 30)
		for _, r := range both {
			w.Want("the warning of "+r.Name, story.ShownNotice(r, "dropped").What, story.MayHaveDropped)
		}
	})

	singleActive := keepingDropped(amqp.Table{"x-message-ttl": int64(20_000), "x-single-active-consumer": true})
	runWithLimits(t, "it stands by", singleActive, []string{"RETRY_HOLD=1m", "PREFETCH=4"}, func(_ *testing.T, w *world.World) {
		const ownService = "own-service:8080"
		w.ServeServiceAt(ownService)
		first := story.StartSettled(w, "first", "FORWARD_URL=http://"+ownService+"/")
		story.StartSettled(w, "second")

		w.SetDown(ownService, true)
		w.Publish(world.IDs("order", 30)...)
		time.Sleep(30 * time.Second)

		w.Want("dropped messages", countDropped(w), 26)
		w.Want("the warning", story.ShownNotice(first, "dropped").What, story.MayHaveDropped)
	})

	runWithLimits(t, "it stops later", ttl, nil, func(_ *testing.T, w *world.World) {
		first, second := w.Start("first"), story.StartSettled(w, "second")
		first.SetPaused(true)
		time.Sleep(time.Minute)

		second.Stop()
		w.Publish("a")
		time.Sleep(30 * time.Second)

		w.Want("dropped messages", countDropped(w), 1)
		w.Want("the warning", story.ShownNotice(first, "dropped").What, story.MayHaveDropped)
	})
}

func TestALimitWarnsThatItsLossMayBeIntended(t *testing.T) {
	const intended = "if this loss is intended, nothing needs to change. Otherwise "

	for name, c := range map[string]struct {
		arguments amqp.Table
		says      []string
	}{
		"TTL":    {story.ExpiringAfter(time.Minute), []string{intended}},
		"length": {amqp.Table{"x-max-length": int64(1)}, []string{"or a retry arrives", "unless a policy sets one: " + intended}},
	} {
		runWithLimits(t, name, c.arguments, nil, func(t *testing.T, w *world.World) {
			must.Contain(t, strings.Join(strings.Fields(w.Command("check").Stdout), " "), c.says...)
		})
	}
}

func TestAReplicaThatStartsWithoutItsBrokerWarnsOnceItKnowsTheTTL(t *testing.T) {
	runWithLimits(t, "for a minute", keepingDropped(story.ExpiringAfter(20*time.Second)), nil, func(_ *testing.T, w *world.World) {
		w.SetDown(world.BrokerAddress, true)
		r := w.Start("first")
		w.Publish("a")
		time.Sleep(time.Minute)

		w.SetDown(world.BrokerAddress, false)
		time.Sleep(time.Minute)

		w.Want("dropped messages", countDropped(w), 1)
		w.Want("the warning", story.ShownNotice(r, "dropped").What, story.MayHaveDropped)
	})
}
