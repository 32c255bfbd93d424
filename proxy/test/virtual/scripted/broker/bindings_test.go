package broker

import (
	"strings"
	"testing"
	"time"

	"rabbitonce/proxy/status"
	"rabbitonce/proxy/test/kit/fakebroker"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

const bindingsUp = `rabbitonce_bindings_up{queue="orders"}`

func withBindings() world.Options {
	return world.Options{Environ: []string{"RABBITMQ_BIND=billing/paid,shop/orders.*", "RABBITMQ_DECLARE=true"}, NoQueue: true}
}

func declareExchanges(w *world.World) {
	w.Broker.DeclareExchange("shop", "topic")
	w.Broker.DeclareExchange("billing", "direct")
}

// wantBound wants both bindings to route a message.
func wantBound(w *world.World) {
	w.Want("shop routes", w.Broker.Send("shop", "orders.created", world.Message("created")), true)
	w.Want("billing routes", w.Broker.Send("billing", "paid", world.Message("paid")), true)
}

func TestAQueueIsBoundWhenConsumingStarts(t *testing.T) {
	world.Run(t, withBindings(), func(_ *testing.T, w *world.World) {
		declareExchanges(w)
		r := w.Start("first")
		w.Await("the consumer", func() bool { return w.Broker.Consumers(world.Queue) > 0 })
		time.Sleep(100 * time.Millisecond)

		wantBound(w)
		time.Sleep(time.Second)
		w.WantOnce("created", "paid")
		r.WantMetric(bindingsUp, 1)
		w.WantLogged(0, "waiting")
	})
}

func TestALostBindingComesBack(t *testing.T) {
	for name, lose := range map[string]func(*world.World, *world.Replica){
		"unbound":       func(w *world.World, _ *world.Replica) { w.Broker.Unbind("shop", "orders.*", world.Queue) },
		"queue deleted": func(w *world.World, _ *world.Replica) { w.Broker.Delete(world.Queue) },
		"exchange recreated while paused": func(w *world.World, r *world.Replica) {
			r.SetPaused(true)
			time.Sleep(time.Minute)
			w.Broker.DeleteExchange("shop")
			declareExchanges(w)
		},
		"empty broker while paused": func(w *world.World, r *world.Replica) {
			r.SetPaused(true)
			w.Broker.Stop()
			w.Broker.Delete(world.Queue)
			time.Sleep(time.Minute)
			w.Broker.Start()
			w.Declare(world.Queue, nil)
		},
	} {
		world.RunCase(t, name, withBindings(), func(_ *testing.T, w *world.World) {
			declareExchanges(w)
			r := w.Start("first")
			time.Sleep(time.Minute)

			lose(w, r)
			time.Sleep(5100 * time.Millisecond)
			wantBound(w)
		})
	}
}

func TestAFailingBindingIsShownAndStopsNothing(t *testing.T) {
	world.Run(t, withBindings(), func(t *testing.T, w *world.World) {
		w.Broker.DeclareExchange("shop", "topic")
		r := w.Start("first")
		time.Sleep(time.Minute)

		w.Want("the second binding routes", w.Broker.Send("shop", "orders.created", world.Message("a")), true)
		time.Sleep(time.Second)
		w.WantOnce("a")

		r.WantMetric(bindingsUp, 0)
		r.WantState(status.StateWaiting, "bindings of queue orders: bind to billing/paid", "declare the exchange")
		w.WantLogged(1, "waiting", "part=bindings")
		must.Contain(t, w.Command("check").Stdout,
			"FAIL  process of orders", "a binding of RABBITMQ_BIND fails", "the exchange billing does not exist")

		w.Broker.DeclareExchange("billing", "direct")
		time.Sleep(1100 * time.Millisecond)
		wantBound(w)
		r.WantMetric(bindingsUp, 1)
		r.WantState(status.StateConsuming)
	})
}

func TestABindingThatTimesOutKeepsTheConsumerConnected(t *testing.T) {
	world.Run(t, withBindings(), func(_ *testing.T, w *world.World) {
		declareExchanges(w)
		r := w.Start("first")
		time.Sleep(time.Second)

		w.Broker.TimeOutBindings(true)
		time.Sleep(time.Minute)
		wantConsumersUndisturbed(w)
		r.WantState(status.StateWaiting, "bind to billing/paid", "due to timeout", "a majority of its nodes")
		w.WantText("the page", story.StatusPageOf(r), "a cluster without a majority")

		w.Broker.TimeOutBindings(false)
		time.Sleep(1100 * time.Millisecond)
		r.WantState(status.StateConsuming)
	})
}

func TestARefusedConnectionForBindingsIsShown(t *testing.T) {
	world.Run(t, withBindings(), func(_ *testing.T, w *world.World) {
		declareExchanges(w)
		r := w.Start("first")
		time.Sleep(time.Second)

		w.Net.Refuse(world.BrokerAddress, true)
		w.Broker.TimeOutBindings(true)
		time.Sleep(10 * time.Second)
		r.WantState(status.StateWaiting, "connect to bind")
		wantConsumersUndisturbed(w)
	})
}

func TestQueuesBindWithinChannelMax(t *testing.T) {
	queues := strings.Split("a,b,c,d,e,f,g,h,i,j,k,l", ",")
	options := world.Options{Environ: []string{"QUEUES=" + strings.Join(queues, ",")}, Broker: fakebroker.Options{ChannelMax: 9}}
	for _, queue := range queues {
		options.Environ = append(options.Environ, "QUEUE_"+strings.ToUpper(queue)+"_RABBITMQ_BIND=shop/"+queue)
	}

	world.Run(t, options, func(_ *testing.T, w *world.World) {
		declareExchanges(w)
		w.Start("first")
		time.Sleep(time.Minute)

		w.WantLogged(0, "waiting", "part=bindings")
		w.Want("the last queue is bound", w.Broker.Send("shop", "l", world.Message("a")), true)
	})
}

func TestReplicasKeepEachOthersBindings(t *testing.T) {
	world.Run(t, world.Options{}, func(_ *testing.T, w *world.World) {
		declareExchanges(w)
		old := w.Start("old", "RABBITMQ_BIND=billing/paid")
		w.Start("new", "RABBITMQ_BIND=shop/orders.*")
		time.Sleep(time.Minute)

		old.Stop()
		time.Sleep(time.Minute)
		wantBound(w)
	})
}

func TestManyBindingsAreMadeLessOften(t *testing.T) {
	options := world.Options{Environ: []string{"RABBITMQ_BIND=" + strings.Join(world.IDs("shop/key", 51), ",")}}

	world.Run(t, options, func(_ *testing.T, w *world.World) {
		declareExchanges(w)
		w.Start("first")
		time.Sleep(time.Second)
		w.Broker.Unbind("shop", "key-0", world.Queue)

		w.Await("the binding", func() bool { return w.Broker.Send("shop", "key-0", world.Message("a")) })
		w.WantDuration("until the binding is back", w.Elapsed(), "8s..9s")
	})
}

func TestAnEvidentlyWrongBindingIsShown(t *testing.T) {
	const wrong = "a binding of RABBITMQ_BIND seems to match no message"

	for _, c := range []struct {
		entry   string
		hasAPI  bool
		isWrong bool
		check   string
	}{
		{"shop/orders*", false, true, "whole word"},
		{"shop/orders#", true, true, "whole word"},
		{"shop/orders.**", true, true, "whole word"},
		{"shop/orders/*", false, true, "whole word"},
		{`shop/"orders.*"`, true, true, "quotes"},
		{"billing/paid.*", true, true, "direct exchange"},
		{"shop/", true, false, "only an empty routing key"},
		{"shop/*", true, false, "only routing keys without a dot"},
		{"shop/orders.#", true, false, "shop/orders.# exists"},
		{"shop/jobs.c%23", true, false, "shop/jobs.c# exists"},
		{"logs/any*", true, false, "logs/any* exists"},
	} {
		options := world.Options{Environ: []string{"RABBITMQ_BIND=" + c.entry}}
		if c.hasAPI {
			options.Environ = append(options.Environ, withAPI)
		}

		world.RunCase(t, c.entry, options, func(t *testing.T, w *world.World) {
			declareExchanges(w)
			w.Broker.DeclareExchange("logs", "fanout")
			r := w.Start("first")
			time.Sleep(10 * time.Second)

			r.WantState(status.StateConsuming)
			w.Want("logged", len(w.Logged(wrong)) > 0, c.isWrong)
			w.Want("on the page", strings.Contains(story.NoticesText(r), wrong), c.isWrong)

			r.Stop()
			report := w.Command("check").Stdout
			must.Contain(t, report, c.check)
			if !c.isWrong {
				must.Omit(t, report, "warn  bindings", "FAIL  bindings")
			}
		})
	}
}

func TestResumingDeclaresAndBindsADeletedQueue(t *testing.T) {
	world.Run(t, withBindings(), func(t *testing.T, w *world.World) {
		declareExchanges(w)
		r := w.Start("first")
		time.Sleep(time.Second)
		w.Command("pause", world.Queue, "--all-replicas", "--wait")

		w.Broker.Delete(world.Queue)
		time.Sleep(10 * time.Minute)
		must.Contain(t, story.StatusPageOf(r), "resuming declares it")

		w.Command("resume", world.Queue, "--all-replicas")
		time.Sleep(10 * time.Second)
		wantBound(w)
	})
}

func TestAWrongBindingIsShownAlthoughTheManagementAPIIsDown(t *testing.T) {
	world.Run(t, world.Options{Environ: []string{"RABBITMQ_BIND=shop/orders*", withAPI}}, func(_ *testing.T, w *world.World) {
		declareExchanges(w)
		w.Net.Refuse(world.ManagementAddress, true)
		r := w.Start("first")
		time.Sleep(10 * time.Second)

		w.WantText("the page", story.NoticesText(r), "seems to match no message")
	})
}
