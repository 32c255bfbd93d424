package claims

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/broker/republish"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

func TestAnotherEventUnderAUsedIDIsKept(t *testing.T) {
	runTopicShop(t, "the remedy does its work", []string{idFromOrder}, func(s *topicShop) {
		r := s.Start("first")
		var orders []amqp.Publishing
		var paid, shipped []string
		for _, order := range world.IDs("A", 50) {
			orders = append(orders, orderEvent(order, ""))
			paid, shipped = append(paid, "order.paid "+order), append(shipped, "order.shipped "+order)
		}

		s.send("order.paid", orders...)
		s.send("order.shipped", orders...)
		s.send("order.paid", orderEvent("B", "")) // 50 conflicts in a row must not hold it
		s.awaitDeadLetters()
		paid = append(paid, "order.paid B")
		s.wantBooks(paid...)
		s.WantFinished(slices.Repeat([]string{"conflict"}, 50)...)
		s.WantLogged(0, story.BrakeOn)

		s.WantLogged(1, conflictWarning, "level=WARN", "routing_key=order.shipped", "same_body=true")
		s.WantLogged(50, "dead letter", "routing_key=order.shipped")
		s.WantText("the log", fmt.Sprint(s.Logged(conflictWarning)), idFromEvent+" by the steps in", "conflicts.md#changing-the-id")
		s.WantText("the page", story.StatusPageOf(r), "messages share an ID", "routing-key+json:/orderId")
		s.WantText("check", s.Command("check").Stdout, sharedIDWarning, idFromEvent)

		r.Stop()
		s.Start("second", idFromEvent)
		s.run(idFromEvent, "redrive orders --reason conflict")
		s.wantBooks(append(paid, shipped...)...)
		s.WantFinished()
	})

	runTopicShop(t, "retried, moved and edited", nil, func(s *topicShop) {
		s.Start("first")
		order := orderEvent("A-1", "")
		order.MessageId = "A-1"
		for _, key := range []string{"order.paid", "order.shipped", "order.delivered"} {
			s.send(key, order)
		}

		s.awaitDeadLetters()
		s.run("", "dead-letters retry orders --all")
		s.moveDeadLetters()
		s.WantFinished("A-1 conflict", "A-1 conflict")
		s.WantText("a deletion", s.Command("redrive", "orders", "--id", "A-1", "--delete").Stderr, "are different events")

		for _, key := range []string{"order.shipped", "order.delivered"} {
			out := s.run("", "dead-letters edit orders --keep-body --yes --no-backup --routing-key "+key)
			must.Contain(s.t, out, "the same body, but another routing key or type")
			must.Omit(s.t, out, "discard them")
		}
		s.wantBooks("order.paid A-1", "order.shipped A-1", "order.delivered A-1")
		s.WantFinished()
	})

	for _, scheduled := range []string{"order.paid", "order.shipped"} {
		runTopicShop(t, "a delivery time on "+scheduled, []string{idFromOrder}, func(s *topicShop) {
			s.Start("first")
			for _, key := range []string{"order.paid", "order.shipped"} {
				order := orderEvent("A-1", "")
				if key == scheduled {
					order.Headers = amqp.Table{"x-opt-delivery-time": int64(5000)}
				}
				s.send(key, order)
			}

			s.awaitDeadLetters()
			s.wantBooks("order.paid A-1")
			s.WantFinished("conflict")
		})
	}

	runTopicShop(t, "after a team's retry loop", []string{idFromOrder}, func(s *topicShop) {
		s.sendThroughLoop("order.paid", orderEvent("A-1", ""))
		s.Start("first")
		time.Sleep(time.Second)

		s.send("order.shipped", orderEvent("A-1", ""))
		s.awaitDeadLetters()
		s.wantBooks("order.paid A-1")
		s.WantFinished("conflict")
	})

	runTopicShop(t, "by a framework's type", []string{idFromOrder}, func(s *topicShop) {
		r := s.Start("first")
		for _, class := range []string{"shop.Paid", "shop.Shipped"} {
			order := orderEvent("A-1", "")
			order.Headers = amqp.Table{"__TypeId__": class}
			story.Deliver(s.World, order)
		}

		s.WantFinished("conflict")
		s.Want("the cure", r.Status().Queues[0].SharedIDs.Cure, "header:__TypeId__+json:/orderId,json:/orderId")
	})

	runTopicShop(t, "after an operator's done", []string{idFromOrder}, func(s *topicShop) {
		s.Start("first")
		s.answerFirst("order.paid", world.Reply{Drop: true})
		s.send("order.paid", orderEvent("A-1", ""))
		s.awaitDeadLetters()
		s.run("", "dead-letters done orders --all --yes")

		s.send("order.shipped", orderEvent("A-1", ""))
		s.WantFinished("conflict")
	})

	runTopicShop(t, "in batches", []string{idFromOrder, "FORWARD_BATCH=10", world.RetryUnknown}, func(s *topicShop) {
		story.ListOutcomes(s.World)
		s.Start("first")
		for _, key := range []string{"order.paid", "order.shipped", "order.paid"} {
			s.send(key, orderEvent("A-1", ""), orderEvent("A-2", ""), orderEvent("A-3", ""))
		}

		s.awaitDeadLetters()
		s.WantFinished("conflict", "conflict", "conflict")
	})

	runTopicShop(t, "long work that was answered at once", []string{idFromOrder, world.LongWork}, func(s *topicShop) {
		s.Start("first")
		s.Start("second")
		s.answerFirst("order.paid", world.Reply{Delay: 3 * time.Second})
		s.send("order.paid", orderEvent("A-1", ""))
		s.send("order.shipped", orderEvent("A-1", "")) // follows the claim of the other replica

		time.Sleep(time.Minute)
		s.WantFinished("conflict")
	})
}

func TestTheSuggestedIDKeepsOtherMessagesFlowing(t *testing.T) {
	typed := func(order, typeName string) amqp.Publishing {
		m := orderEvent(order, "")
		m.Type = typeName
		return m
	}

	runTopicShop(t, "shards and messages without a type", []string{idFromOrder}, func(s *topicShop) {
		r := s.Start("first")
		s.send("order.3", typed("A-1", "Paid"), typed("A-1", "Shipped"))
		s.awaitDeadLetters()
		cure := "DEDUP_ID_FROM=" + r.Status().Queues[0].SharedIDs.Cure

		r.Stop()
		s.Start("second", cure)
		s.run(cure, "redrive orders --reason conflict")
		s.send("order.3", typed("A-2", "Paid"))
		s.send("order.7", typed("A-2", "Paid")) // a duplicate
		s.send("order.3", orderEvent("A-3", ""))

		s.WantRequests("A-1 #1 204", "Shipped+A-1 #1 204", "Paid+A-2 #1 204", "A-3 #1 204")
		s.WantFinished()
	})

	runTopicShop(t, "only a key with a number differs", []string{idFromOrder}, func(s *topicShop) {
		r := s.Start("first")
		s.send("order.paid.3", orderEvent("A-1", ""))
		s.send("order.shipped.3", orderEvent("A-1", ""))
		s.awaitDeadLetters()

		s.WantText("the page", story.StatusPageOf(r), "IDs of their own")
	})
}

func TestTheFirstRoutingKeyStaysWithItsMessage(t *testing.T) {
	runTopicShop(t, "a header copied from another queue", nil, func(s *topicShop) {
		s.Start("first")
		for i, noted := range []any{[]any{"payments", "order.paid"}, "order.paid"} {
			followUp := orderEvent(fmt.Sprint("A-", i), "")
			followUp.MessageId = fmt.Sprint("invoice-", i)
			followUp.Headers = amqp.Table{republish.FirstKeyHeader: noted}
			s.send("invoice.created", followUp)
		}

		s.wantBooks("invoice.created A-0", "invoice.created A-1")
	})

	runTopicShop(t, "the handler does not get the header", []string{idFromOrder}, func(s *topicShop) {
		s.sendThroughLoop("order.paid", orderEvent("A-1", ""))
		s.Start("first")
		time.Sleep(time.Second)

		s.wantBooks("order.paid A-1")
		must.Omit(s.t, strings.ToLower(fmt.Sprint(s.Requests()[0].Header)), republish.FirstKeyHeader)
	})
}

// The broker's dead letters have their time in seconds, so two events must not pass for copies of one.
func TestRejectedEventsOfOneSecondAreRetriedEach(t *testing.T) {
	options := world.Options{
		Environ:   []string{idFromOrder, "DEADLETTER_MODE=reject", world.RetryUnknown},
		Arguments: amqp.Table{"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "failed"},
	}
	world.Run(t, options, func(_ *testing.T, w *world.World) {
		w.Declare("failed", nil)
		w.Broker.DeclareExchange("shop", "topic")
		w.Broker.Bind("shop", "#", world.Queue)
		r := w.Start("first")
		for _, key := range []string{"order.paid", "order.shipped", "order.delivered"} {
			w.Broker.Send("shop", key, orderEvent("A-1", ""))
			time.Sleep(100 * time.Millisecond)
		}

		r.Stop()
		w.Start("second", idFromEvent)
		w.Command("dead-letters", "retry", "orders", "--all", "--from", "failed")
		time.Sleep(time.Minute)
		w.WantOnce("A-1", "order.shipped+A-1", "order.delivered+A-1")
	})
}

// These are the cases that dedup/success.go lists.
func TestWhichEventsAreStillSkipped(t *testing.T) {
	wantSkipped := func(s *topicShop, paid, shipped amqp.Publishing, afterFirst func()) {
		s.Start("first")
		s.send("order.paid", paid)
		afterFirst()
		s.send("order.shipped", shipped)

		s.awaitDeadLetters()
		s.Want("requests", len(s.Requests()), 1)
		s.WantFinished()
		s.WantLogged(0, conflictWarning)
	}
	order := orderEvent("A-1", "")

	runTopicShop(t, "after a job's report to another replica", []string{idFromOrder, world.LongWork}, func(s *topicShop) {
		s.Handle(world.AcceptFirst)
		wantSkipped(s, order, order, func() {
			other := s.Start("second")
			time.Sleep(time.Second)
			s.Job("A-1", 1).Via(other).WantReport("done", 204)
		})
	})
	runTopicShop(t, "conflicts are duplicates", []string{idFromOrder, "DEDUP_ON_CONFLICT=duplicate"}, func(s *topicShop) {
		wantSkipped(s, order, order, func() {})
	})
}

func TestTrueDuplicatesAreSkippedUnlessTheirKeyDiffers(t *testing.T) {
	order := orderEvent("A-1", "")
	withHeaders := func(headers amqp.Table) amqp.Publishing { return amqp.Publishing{Body: order.Body, Headers: headers} }
	looped := amqp.Table{"x-death": []any{amqp.Table{"queue": world.Queue, "exchange": "shop", "routing-keys": []any{"order.paid"}}}}

	for name, sendDuplicate := range map[string]func(*topicShop){
		"resent":               func(s *topicShop) { s.send("order.paid", order) },
		"to another shard":     func(s *topicShop) { s.send("order.paid.7", order) },
		"the default exchange": func(s *topicShop) { s.PublishTo(world.Queue, order) },
		"x-delay":              func(s *topicShop) { s.send("order.paid", withHeaders(amqp.Table{"x-delay": int32(-5000)})) },
		"a loop under its key": func(s *topicShop) { s.send("order.paid", withHeaders(looped)) },
		"a loop to the queue":  func(s *topicShop) { s.PublishTo(world.Queue, withHeaders(looped)) },
		"NServiceBus's delays": func(s *topicShop) { s.send("0.0.1.0.order.paid", order) },
	} {
		for _, isFirst := range []bool{false, true} {
			runTopicShop(t, fmt.Sprint(name, ", first: ", isFirst), []string{idFromOrder}, func(s *topicShop) {
				steps := []func(*topicShop){func(s *topicShop) { s.send("order.paid", order) }, sendDuplicate}
				if isFirst {
					slices.Reverse(steps)
				}
				s.consumeAfterEach(steps...)

				s.WantRequests("A-1 #1 204")
				s.WantFinished()
				s.WantLogged(0, conflictWarning)
			})
		}
	}
}

func TestTheFirstRoutingKeyLastsThroughEveryReturn(t *testing.T) {
	settings := []string{idFromEvent, "FORWARD_URL=http://" + world.ServiceAddress + "/{routing-key}/{json:/orderId}", "RETRY_BACKOFF=30s"}

	runTopicShop(t, "loop, retry, redrive and move", append(settings, world.Fails500), func(s *topicShop) {
		const id = "order.paid+A-1"
		s.Script(id, world.Reply{Status: 500}, world.Reply{Status: 422}, world.Reply{Status: 422}, world.Reply{})
		s.sendThroughLoop("order.paid", orderEvent("A-1", ""))

		s.Start("first")
		time.Sleep(time.Minute)
		s.run("", "dead-letters retry orders --routing-key order.paid --id "+id)
		s.moveDeadLetters()
		s.send("order.paid", orderEvent("A-1", ""))

		s.WantRequests(id+" #1 500", id+" #2 422", id+" #1 422", id+" #1 200")
		for _, r := range s.Requests() {
			s.Want("path and key", r.Path+" "+r.Header.Get("RabbitMQ-Routing-Key"), "/order.paid/A-1 order.paid")
		}
		s.WantFinished("conflict") // the duplicate has the same ID, but not the loop's key
	})

	runTopicShop(t, "as an ordering key", []string{idFromEvent, "ORDERING=key:routing-key", world.RetryUnknown}, func(s *topicShop) {
		s.Script("order.paid+A-1", world.Reply{Delay: 10 * time.Second})
		s.sendThroughLoop("order.paid", orderEvent("A-1", ""))
		s.Start("first")
		s.send("order.shipped", orderEvent("A-1", ""))
		s.send("order.paid", orderEvent("A-2", ""))
		s.send("order.shipped", orderEvent("A-2", ""))

		s.wantBooks("order.shipped A-1", "order.shipped A-2")
		time.Sleep(time.Minute)
		s.wantBooks("order.shipped A-1", "order.shipped A-2", "order.paid A-2")
	})
}

func TestAJSONPlaceholderReadsTheWholeMessage(t *testing.T) {
	settings := []string{
		"FORWARD_URL=http://" + world.ServiceAddress + "/{json:/type}", "FORWARD_BODY=json:/data",
		"FORWARD_HEADERS=Message-Key: {queue}:{id}", "DEDUP_ON_MISSING_ID=forward",
	}
	story.RunUnbraked(t, settings, func(w *world.World, _ *world.Replica) {
		body := []byte(`{"type":"order/paid","data":{"type":"card"}}`)
		story.Deliver(w, amqp.Publishing{MessageId: "a", Body: body})
		story.Deliver(w, amqp.Publishing{Body: body}, amqp.Publishing{MessageId: "untyped", Body: []byte(`{"data":1}`)})

		var got []string
		for _, r := range w.Requests() {
			got = append(got, r.Path+" "+r.Header.Get("Message-Key"))
		}
		w.Want("paths and keys", got, []string{"/order%2Fpaid orders:a", "/order%2Fpaid "})
		w.WantFinished("untyped rejected")
	})
}

func TestARepeatedCallThatHashSkipsIsReported(t *testing.T) {
	const warning = "a message with reply_to was skipped"

	for setting, cure := range map[string]string{
		"DEDUP_ID_FROM=hash":       "DEDUP_ID_FROM=hash+correlation-id,hash",
		"DEDUP_ON_MISSING_ID=hash": "DEDUP_ID_FROM=message-id,header:x-message-id,hash+correlation-id,hash",
	} {
		world.RunCase(t, setting, world.Options{}, func(_ *testing.T, w *world.World) {
			call := func(id string) amqp.Publishing {
				return amqp.Publishing{ReplyTo: "caller", CorrelationId: id, Body: []byte("price?")}
			}

			r := w.Start("first", setting)
			story.Deliver(w, story.WithBodyOnly("event"), story.WithBodyOnly("event"))
			w.WantLogged(0, warning)

			story.Deliver(w, call("1"), call("2"), call("3"))
			w.WantLogged(1, warning)
			w.WantText("the warnings", fmt.Sprint(r.Status().Queues[0].SetupWarnings), cure)

			r.Stop()
			r = w.Start("second", cure)
			story.Deliver(w, call("4"), call("5"), call("5"), story.WithBodyOnly("another event"))
			r.WantMetric(`rabbitonce_deliveries_total{outcome="done"}`, 3)
			w.WantLogged(1, warning)
		})
	}
}
