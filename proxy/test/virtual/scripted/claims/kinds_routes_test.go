package claims

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/dedup"
	"rabbitonce/dedup/id"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

const (
	eventUUID = "5b1c9f0e-8d6a-4a57-9d0e-0c7b8e5f3a21"
	otherKind = "the same body, but another routing key or type"
)

// eventRoute is the exchange and the key with which an event is published.
type eventRoute struct{ exchange, key string }

// eventRoutes has the routes of two different events, for a topic exchange and for two fanout exchanges.
var eventRoutes = map[string]struct{ paid, shipped eventRoute }{
	"topic":  {eventRoute{"shop", "order.paid"}, eventRoute{"shop", "order.shipped"}},
	"fanout": {eventRoute{"paid", ""}, eventRoute{"shipped", ""}},
}

// runFanoutShop is runTopicShop with the fanout exchanges of eventRoutes.
func runFanoutShop(t *testing.T, name string, settings []string, test func(*topicShop)) {
	t.Helper()
	runTopicShop(t, name, settings, func(s *topicShop) {
		bindFanouts(s.World)
		test(s)
	})
}

func bindFanouts(w *world.World) {
	for _, exchange := range []string{"paid", "shipped"} {
		w.Broker.DeclareExchange(exchange, "fanout")
		w.Broker.Bind(exchange, "", world.Queue)
	}
}

// sendBy publishes a message, and waits until it can have become a dead letter.
func (s *topicShop) sendBy(route eventRoute, m amqp.Publishing) {
	s.Broker.Send(route.exchange, route.key, m)
	s.awaitDeadLetters()
}

// eventWithID returns a message with the same body for every ID.
func eventWithID(messageID string) amqp.Publishing {
	m := orderEvent("A-1", "")
	m.MessageId = messageID
	return m
}

func TestALongIDIsComparedLikeAnyOther(t *testing.T) {
	typed := func(typeName string) amqp.Publishing {
		m := eventWithID(eventUUID)
		m.Type = typeName
		return m
	}
	inBody := amqp.Publishing{Body: fmt.Appendf(nil, `{"messageId":%q,"orderId":"A-1"}`, eventUUID)}

	for name, c := range map[string]struct {
		setting       string
		first, second amqp.Publishing
		secondKey     string
	}{
		"another key":  {"DEDUP_ID_FROM=message-id", typed(""), typed(""), "order.shipped"},
		"another type": {"DEDUP_ID_FROM=message-id", typed("Paid"), typed("Shipped"), "order.paid"},
		"in the body":  {"DEDUP_ID_FROM=json:/messageId", inBody, inBody, "order.shipped"},
		"long work":    {world.LongWork, typed(""), typed(""), "order.shipped"},
	} {
		runTopicShop(t, name, []string{c.setting}, func(s *topicShop) {
			r := s.Start("first")
			s.send("order.paid", c.first, c.first)
			s.send(c.secondKey, c.second)
			s.awaitDeadLetters()

			s.wantBooks("order.paid A-1")
			r.WantMetric(`rabbitonce_deliveries_total{outcome="duplicate"}`, 1)
			s.Want("dead letters", len(s.Broker.Messages(world.DeadLetterQueue)), 1)
			s.WantText("the page", story.StatusPageOf(r), "messages share an ID")
			s.WantText("show", s.run(c.setting, "dead-letters show orders --id "+eventUUID), "conflict", otherKind+", succeeded")
		})
	}

	runTopicShop(t, "in batches", []string{"FORWARD_BATCH=10", world.RetryUnknown}, func(s *topicShop) {
		story.ListOutcomes(s.World)
		s.Start("first")
		for _, key := range []string{"order.paid", "order.shipped", "order.paid"} {
			s.Broker.Send("shop", key, typed(""))
		}

		time.Sleep(time.Minute)
		s.Want("requests", len(s.Requests()), 1)
		s.WantFinished(eventUUID + " conflict")
	})

	runTopicShop(t, "in observe mode", []string{story.ObserveMode}, func(s *topicShop) {
		s.Start("first")
		for _, key := range []string{"order.paid", "order.shipped", "order.paid"} {
			s.send(key, typed(""))
		}

		s.awaitDeadLetters()
		s.Want("requests", len(s.Requests()), 3)
		s.WantFinished(eventUUID + " conflict-sent")
	})
}

func TestAnEventIsKeptWhateverItsWay(t *testing.T) {
	with := func(headers amqp.Table) amqp.Publishing {
		m := eventWithID("A-1")
		m.Headers = headers
		return m
	}
	diedIn := func(queue string) amqp.Table {
		death := amqp.Table{"queue": queue, "reason": "rejected", "exchange": "shop", "routing-keys": []any{"order.paid"}}
		return amqp.Table{"x-death": []any{death}}
	}

	for name, sendOther := range map[string]func(*topicShop){
		"x-delay":            func(s *topicShop) { s.send("order.shipped", with(amqp.Table{"x-delay": int32(-5000)})) },
		"Spring's recoverer": func(s *topicShop) { s.send("error", with(amqp.Table{"x-original-routingKey": "order.paid"})) },
		"a delay queue":      func(s *topicShop) { s.Broker.Send("delay", "later", with(nil)) },
		"a team's loop":      func(s *topicShop) { s.sendThroughLoop("order.shipped", with(nil)) },
		"a fanout exchange":  func(s *topicShop) { s.Broker.Send("shipped", "", with(nil)) },

		"x-death copied in another queue": func(s *topicShop) { s.send("order.shipped", with(diedIn("payments"))) },
		"x-death copied in this queue":    func(s *topicShop) { s.send("order.shipped", with(diedIn(world.Queue))) },
	} {
		sendPaid := func(s *topicShop) { s.send("order.paid", with(nil)) }

		for order, steps := range map[string][]func(*topicShop){"second": {sendPaid, sendOther}, "first": {sendOther, sendPaid}} {
			runFanoutShop(t, name+", "+order, nil, func(s *topicShop) {
				s.consumeAfterEach(steps...)

				s.WantRequests("A-1 #1 204")
				s.WantFinished("A-1 conflict")
			})
		}
	}

	runTopicShop(t, "both through one loop", nil, func(s *topicShop) {
		throughLoop := func(key string) func(*topicShop) {
			return func(s *topicShop) { s.sendThroughLoop(key, with(nil)) }
		}
		s.consumeAfterEach(throughLoop("order.paid"), throughLoop("order.shipped"), throughLoop("order.paid"))

		s.WantRequests("A-1 #1 204")
		s.WantFinished("A-1 conflict")
	})
}

// Each way ends with the success of the event. Its duplicate must then be skipped, and another event must be kept.
func TestAMessageKeepsItsKindOnEveryWayBack(t *testing.T) {
	const messageID = "A-1"
	failed, refused, succeeded := world.Reply{Status: 500}, world.Reply{Status: 422}, world.Reply{Status: 204}
	acceptsJobs := []string{world.LongWork, "FORWARD_STATUS_ACCEPTED=202"}

	for name, c := range map[string]struct {
		settings  []string
		replies   []world.Reply
		bringBack func(*topicShop)
	}{
		"a wait queue": {[]string{"RETRY_BACKOFF=1m", world.Fails500}, []world.Reply{failed, failed, succeeded}, func(*topicShop) {}},
		"a redrive":    {nil, []world.Reply{refused, succeeded}, func(s *topicShop) { s.run("", "redrive orders") }},
		"a move":       {nil, []world.Reply{refused, succeeded}, (*topicShop).moveDeadLetters},
		"an import": {nil, []world.Reply{refused, succeeded}, func(s *topicShop) {
			backup := filepath.Join(s.t.TempDir(), "backup.jsonl")
			s.run("", "dead-letters export orders --output "+backup)
			s.Broker.Purge(world.DeadLetterQueue)
			s.run("", "dead-letters import orders "+backup)
			s.run("", "redrive orders")
		}},
		"an operator's done": {nil, []world.Reply{{Drop: true}}, func(s *topicShop) {
			s.run("", "dead-letters done orders --all --yes")
		}},
		"a job's report": {acceptsJobs, []world.Reply{{Status: 202}}, func(s *topicShop) {
			s.Job(messageID, 1).WantReport("done", 204)
		}},
		"the work queue": {append(acceptsJobs, world.RetryUnknown), []world.Reply{{Status: 202}, succeeded}, func(*topicShop) {
			time.Sleep(time.Hour) // the job falls silent
		}},
	} {
		for kind, routes := range eventRoutes {
			runFanoutShop(t, name+", "+kind, c.settings, func(s *topicShop) {
				s.Script(messageID, c.replies...)
				s.Start("first")
				s.sendBy(routes.paid, eventWithID(messageID))
				c.bringBack(s)
				time.Sleep(5 * time.Minute)
				s.WantRecord(messageID, dedup.StateDone)

				s.sendBy(routes.paid, eventWithID(messageID))
				s.WantFinished()

				s.sendBy(routes.shipped, eventWithID(messageID))
				s.WantFinished("A-1 conflict")
				s.Want("requests", len(s.Requests()), len(c.replies))
			})
		}
	}
}

// A message that has been in a wait queue is published to the dead-letter exchange, and any other is rejected.
func TestAMessageKeepsItsKindInRejectMode(t *testing.T) {
	const messageID = "A-1"
	options := world.Options{
		Environ:   []string{"DEADLETTER_MODE=reject", world.RetryUnknown, "RETRY_BACKOFF=1m"},
		Arguments: amqp.Table{"x-dead-letter-exchange": "failed"},
	}
	failures := map[string][]world.Reply{"rejected": {{Status: 422}}, "published": {{Status: 500}, {Status: 422}}}
	waysBack := map[string]func(*topicShop){
		"retried": func(s *topicShop) { s.run("", "dead-letters retry orders --all --from failed") },
		"shovelled": func(s *topicShop) {
			dead := s.Broker.Messages("failed")[0].Publishing
			s.Broker.Purge("failed")
			s.PublishTo(world.Queue, dead)
		},
	}

	for kind, routes := range eventRoutes {
		for failure, replies := range failures {
			for way, bringBack := range waysBack {
				world.RunCase(t, fmt.Sprint(kind, ", ", failure, ", ", way), options, func(t *testing.T, w *world.World) {
					s := &topicShop{World: w, t: t}
					bindFanouts(w)
					w.Broker.DeclareExchange("shop", "topic")
					w.Broker.Bind("shop", "#", world.Queue)
					w.Broker.DeclareExchange("failed", "direct")
					w.Declare("failed", nil)
					w.Broker.Bind("failed", routes.paid.key, "failed")
					w.Broker.Bind("failed", routes.shipped.key, "failed")

					w.Script(messageID, append(slices.Clone(replies), world.Reply{Status: 204})...)
					w.Start("first")
					s.sendBy(routes.paid, eventWithID(messageID))
					time.Sleep(5 * time.Minute)
					bringBack(s)
					time.Sleep(5 * time.Minute)
					w.WantRecord(messageID, dedup.StateDone)

					s.sendBy(routes.paid, eventWithID(messageID))
					w.WantQueue("failed", 0, 0)

					s.sendBy(routes.shipped, eventWithID(messageID))
					w.WantQueue("failed", 1, 0)
					w.Want("requests", len(w.Requests()), len(replies)+1)
				})
			}
		}
	}
}

func TestAnEventThatWaitsForTheJobOfAnotherIsKept(t *testing.T) {
	for kind, routes := range eventRoutes {
		runFanoutShop(t, kind, []string{world.LongWork}, func(s *topicShop) {
			s.Handle(world.AcceptFirst)
			s.Start("first")
			for _, route := range []eventRoute{routes.paid, routes.shipped, routes.paid} {
				s.sendBy(route, eventWithID(eventUUID))
			}

			job := s.Job(eventUUID, 1)
			for range 30 { // long enough for several rounds through the work queue
				job.WantReport("working", 204)
				time.Sleep(30 * time.Second)
			}
			job.WantReport("done", 204)
			time.Sleep(5 * time.Minute)

			s.Want("requests", len(s.Requests()), 1)
			s.WantFinished(eventUUID + " conflict")
		})
	}
}

func TestAConflictStaysOneWhenItIsMovedBack(t *testing.T) {
	for kind, routes := range eventRoutes {
		runFanoutShop(t, kind, nil, func(s *topicShop) {
			s.Start("first")
			s.sendBy(routes.paid, eventWithID("A-1"))
			s.sendBy(routes.shipped, eventWithID("A-1"))

			s.moveDeadLetters()
			s.moveDeadLetters()
			s.run("", "dead-letters retry orders --all")

			s.WantRequests("A-1 #1 204")
			s.WantFinished("A-1 conflict")
		})
	}
}

func TestTheRemedyOfAConflictRepeatsNoDuplicate(t *testing.T) {
	runTopicShop(t, "a duplicate under a second key, and another event", nil, func(s *topicShop) {
		r := s.Start("first")
		s.send("order.paid", eventWithID(eventUUID))
		s.send("audit.paid", eventWithID(eventUUID))
		s.send("order.shipped", eventWithID(eventUUID))
		s.awaitDeadLetters()

		report := r.Status().Queues[0].SharedIDs
		cure := "DEDUP_ID_FROM=" + report.Cure
		beforeCure, _, _ := strings.Cut(report.Remedy().String(), cure)
		must.Contain(s.t, beforeCure, "discard the dead letters", "a duplicate under a second routing key")

		s.run("", "dead-letters discard orders --routing-key audit.paid --yes --no-backup")
		r.Stop()
		s.Start("second", cure)
		s.run(cure, "redrive orders --reason conflict")

		s.wantBooks("order.paid A-1", "order.shipped A-1")
		s.WantFinished()
	})

	// No place of an ID tells these messages apart, although the tag has a key and a type.
	typed := eventWithID("A-1")
	typed.Type = "Order"
	for hint, steps := range map[string][]func(*topicShop){
		"the name of its exchange counts": {
			func(s *topicShop) { s.Broker.Send("paid", "", typed) },
			func(s *topicShop) { s.Broker.Send("shipped", "", typed) },
		},
		"as a retry or with copied headers": {
			func(s *topicShop) { s.send("order.paid", typed) },
			func(s *topicShop) { s.sendThroughLoop("order.paid", typed) },
		},
	} {
		runFanoutShop(t, hint, nil, func(s *topicShop) {
			s.consumeAfterEach(steps...)

			s.WantText("the log", fmt.Sprint(s.Logged(conflictWarning)), "IDs of their own")
			s.WantText("show", s.run("", "dead-letters show orders --id A-1"), otherKind, hint)
		})
	}
}

// The tags are those in the records of dedup/success_released_test.go, which version 0.11.0 has written.
func TestRecordsOfTheLastReleaseSkipTheirDuplicates(t *testing.T) {
	const fingerprint = 0x16fd4e82280e
	paid, fanout := eventRoute{"shop", "order.paid"}, eventRoute{"paid", ""}

	for messageID, c := range map[string]struct {
		tag      id.KindTag
		route    eventRoute
		typeName string
	}{
		eventUUID:        {0x4764 >> 3, paid, ""},
		"typed":          {0xf5e4 >> 3, paid, "Paid"},
		"retried":        {0x5a84 >> 3, paid, ""},
		"shard":          {0x70a4 >> 3, eventRoute{"shop", "order.paid.7"}, ""},
		"delayed":        {0, eventRoute{"shop", "later"}, ""},
		"retried-fanout": {0, fanout, ""},
		"typed-fanout":   {0xa124 >> 3, fanout, "Paid"},
	} {
		runFanoutShop(t, messageID, nil, func(s *topicShop) {
			s.RecordSuccess(messageID, dedup.Success{Status: 204, Fingerprint: fingerprint, Kind: c.tag})
			duplicate := eventWithID(messageID)
			duplicate.Type = c.typeName

			r := s.Start("first")
			s.sendBy(c.route, duplicate)
			if c.tag.HasType() && c.tag.HasKey() {
				s.sendBy(c.route, duplicate) // without its key it is a conflict, as the next test shows
			} else {
				s.PublishTo(world.Queue, duplicate)
			}
			s.awaitDeadLetters()

			r.WantMetric(`rabbitonce_deliveries_total{outcome="duplicate"}`, 2)
			s.WantRequests()
			s.WantFinished()
		})
	}
}

// A record has one hash for type and key, so without the key nothing shows that the types are equal.
func TestATypedMessageWithoutTheFirstOnesKeyIsKept(t *testing.T) {
	for name, route := range map[string]eventRoute{"topic": {"shop", "order.paid"}, "fanout": {"paid", ""}} {
		for _, secondType := range []string{"Shipped", "Paid"} {
			runFanoutShop(t, name+", "+secondType, nil, func(s *topicShop) {
				first, second := eventWithID("A-1"), eventWithID("A-1")
				first.Type, second.Type = "Paid", secondType

				s.Start("first")
				s.sendBy(route, first)
				time.Sleep(time.Second)
				s.PublishTo(world.Queue, second)
				s.awaitDeadLetters()

				s.Want("requests", len(s.Requests()), 1)
				s.WantFinished("A-1 conflict")
			})
		}
	}
}
