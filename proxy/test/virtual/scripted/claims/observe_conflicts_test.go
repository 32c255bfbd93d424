package claims

import (
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

func TestObserveModeKeepsWhatAnInboxSkips(t *testing.T) {
	settings := []string{idFromOrder, story.ObserveMode, world.Fails500}
	sendBoth := func(s *topicShop, detailOfPaid string) {
		s.send("order.placed", orderEvent("A-1", ""))
		s.send("order.paid", orderEvent("A-1", detailOfPaid))
	}
	followRemedy := func(s *topicShop, r *world.Replica) {
		s.WantText("check", s.Command("check").Stdout, idFromEvent, "conflicts.md#changing-the-id")

		r.Stop()
		s.Start("corrected", idFromEvent)
		s.run(idFromEvent, "redrive orders --reason conflict-sent")
		s.wantBooks("order.placed A-1", "order.paid A-1")
		s.WantFinished()
	}

	for bodies, detail := range map[string]string{"equal bodies": "", "different bodies": "by card"} {
		runTopicShop(t, bodies, settings, func(s *topicShop) {
			r := s.Start("first")
			sendBoth(s, detail)
			s.send("order.paid", orderEvent("A-1", detail)) // a duplicate
			s.awaitDeadLetters()

			s.WantRequests("A-1 #1 204", "A-1 #1 flagged 204", "A-1 #1 flagged 204")
			s.WantFinished("conflict-sent", "conflict-sent")
			s.WantLogged(1, conflictWarning)
			r.WantMetric(`rabbitonce_duplicates_total{kind="conflict"}`, 2)
			r.WantMetric(`rabbitonce_deliveries_total{outcome="done"}`, 3)
			followRemedy(s, r)
		})

		runTopicShop(t, bodies+", at once on two replicas", settings, func(s *topicShop) {
			s.Start("first")
			s.Start("second")
			s.Handle(func(r world.Request) world.Reply {
				if r.Header.Get("RabbitMQ-Routing-Key") == "order.placed" { // paid would overtake it
					time.Sleep(3 * time.Second)
				}
				return s.work(r)
			})
			time.Sleep(time.Second)
			sendBoth(s, detail)
			time.Sleep(5 * time.Second)

			requests := s.Requests()
			if len(requests) != 2 || requests[0].Replica == requests[1].Replica {
				s.t.Fatalf("want a request from each replica: %v", requests)
			}
			s.WantDuration("the wait after the first request", requests[1].At.Sub(requests[0].Ended), "0s..1s")
			s.wantBooks("order.placed A-1")
			s.WantFinished("conflict-sent")
		})

		runTopicShop(t, bodies+", overtaking a retry", append([]string{"RETRY_BACKOFF=10s"}, settings...), func(s *topicShop) {
			r := s.Start("first")
			s.answerFirst("order.placed", world.Reply{Status: 500})
			sendBoth(s, detail)
			time.Sleep(time.Minute)

			s.wantBooks("order.paid A-1")
			s.WantFinished("conflict-sent") // of placed alone
			followRemedy(s, r)
		})
	}

	runTopicShop(t, "without an inbox", settings, func(s *topicShop) {
		s.hasInbox = false
		r := s.Start("first")
		sendBoth(s, "by card")
		for range 30 {
			s.send("order.updated", orderEvent("A-1", "again"))
		}
		s.Want("requests", len(s.Requests()), 32)
		s.WantLogged(0, story.BrakeOn)

		r.Stop()
		s.Start("corrected", idFromEvent)
		for _, line := range []string{"redrive orders", "dead-letters retry orders --all"} {
			must.Contain(s.t, s.run(idFromEvent, line), "left out: 31 dead letters (conflict-sent)")
		}
		s.run(idFromEvent, "redrive orders --reason conflict,rejected")
		s.run(idFromEvent, "dead-letters discard orders --reason conflict-sent --yes --no-backup")

		s.Want("requests", len(s.Requests()), 32)
		s.WantFinished()
	})

	runTopicShop(t, "a shutdown during the request", settings, func(s *topicShop) {
		r := s.Start("first")
		s.answerFirst("order.paid", world.Reply{Delay: 5 * time.Second})
		sendBoth(s, "")
		r.Stop()

		s.WantFinished("conflict-sent")
	})

	runTopicShop(t, "the dead-letter queue is full", settings, func(s *topicShop) {
		makeRoom := story.BlockDeadLetterQueue(s.World)
		s.Start("first")
		sendBoth(s, "")
		time.Sleep(5 * time.Minute)

		makeRoom()
		time.Sleep(15 * time.Minute)
		s.Want("requests", len(s.Requests()), 2)
		s.WantFinished("conflict-sent")
	})

	runTopicShop(t, "a conflict that the service rejects", settings, func(s *topicShop) {
		s.Start("first")
		s.answerFirst("order.paid", world.Reply{Status: 422})
		sendBoth(s, "")
		s.awaitDeadLetters()

		s.WantFinished("rejected")
		s.WantLogged(1, conflictWarning)
	})

	runTopicShop(t, "reject mode only warns", append([]string{"DEADLETTER_MODE=reject", world.RetryUnknown}, settings...), func(s *topicShop) {
		r := s.Start("first")
		sendBoth(s, "")
		time.Sleep(time.Minute)

		s.WantRequests("A-1 #1 204", "A-1 #1 flagged 204")
		s.WantFinished()
		s.WantText("the page", story.StatusPageOf(r), "messages share an ID", "no copy is kept")
	})

	runTopicShop(t, "true duplicates get no copy", settings, func(s *topicShop) {
		s.Start("first")
		s.Start("second")
		s.answerFirst("order.paid", world.Reply{Status: 500, Delay: 1500 * time.Millisecond})
		for range 4 {
			s.send("order.paid", orderEvent("A-1", ""))
		}
		time.Sleep(time.Minute)

		s.Want("requests", len(s.Requests()), 5)
		s.WantFinished()
		s.WantLogged(0, conflictWarning)
	})
}

func TestACopyWhoseWorkMayBeDoneStaysOutOfTheRemedy(t *testing.T) {
	settings := []string{idFromOrder, story.ObserveMode, "RETRY_BACKOFF=10s"}

	// loseFirstAnswer does the work of the first request with a routing key, and drops the connection.
	loseFirstAnswer := func(s *topicShop, key string, others func(world.Request) world.Reply) {
		var lost atomic.Bool
		s.Handle(func(r world.Request) world.Reply {
			if r.Header.Get("RabbitMQ-Routing-Key") != key || lost.Swap(true) {
				return others(r)
			}
			s.work(r)
			return world.Reply{Drop: true}
		})
	}
	followRemedies := func(s *topicShop, r *world.Replica) {
		const doubt = "may have been done"
		s.WantText("check", s.Command("check").Stdout, "conflicts.md#changing-the-id")
		s.WantText("inspect", strings.Join(strings.Fields(s.Command("inspect", "orders", "A-1").Stdout), " "), doubt)

		r.Stop()
		s.Start("corrected", idFromEvent)
		s.run(idFromEvent, "redrive orders --reason conflict,conflict-sent")
		for _, line := range []string{"redrive orders", "dead-letters retry orders --all"} {
			must.Contain(s.t, s.run(idFromEvent, line), doubt)
		}
	}

	runTopicShop(t, "the first has an unknown outcome", append(settings, world.RetryUnknown), func(s *topicShop) {
		r := s.Start("first")
		loseFirstAnswer(s, "order.placed", s.work)
		s.send("order.placed", orderEvent("A-1", ""))
		s.send("order.paid", orderEvent("A-1", "by card"))
		time.Sleep(5 * time.Minute)

		followRemedies(s, r)
		s.wantBooks("order.placed A-1")
		s.WantFinished("conflict-unknown", "conflict-unknown")

		s.run(idFromEvent, "dead-letters retry orders --reason conflict-unknown --routing-key order.paid")
		s.wantBooks("order.placed A-1", "order.paid A-1")
	})

	runTopicShop(t, "the second has an unknown outcome", append(settings, world.RetryUnknown), func(s *topicShop) {
		r := s.Start("first")
		var failed atomic.Bool
		loseFirstAnswer(s, "order.paid", func(r world.Request) world.Reply {
			if !failed.Swap(true) {
				return world.Reply{Status: 500}
			}
			return s.work(r)
		})
		s.send("order.placed", orderEvent("A-1", ""))
		time.Sleep(5 * time.Second) // so that the retry of placed comes first
		s.send("order.paid", orderEvent("A-1", "by card"))
		time.Sleep(5 * time.Minute)

		followRemedies(s, r)
		s.wantBooks("order.paid A-1")
		s.WantFinished("conflict-unknown")
	})

	runTopicShop(t, "a redelivery, whose copy waits for room", settings, func(s *topicShop) {
		makeRoom := story.BlockDeadLetterQueue(s.World)
		r := s.Start("first")
		s.send("order.placed", orderEvent("A-1", ""))
		r.Stop()

		s.send("order.paid", orderEvent("A-1", ""))
		channel, hangUp := story.DialAsAnotherClient(s.t, s.World)
		_, _, err := channel.Get(world.Queue, false)
		must.Succeed(s.t, err)
		hangUp()

		s.Start("second")
		time.Sleep(30 * time.Minute)
		makeRoom()
		time.Sleep(time.Hour)
		s.WantFinished("conflict-unknown")
	})

	runTopicShop(t, "a copy that an older replica has published", settings, func(s *topicShop) {
		s.Declare(world.DeadLetterQueue, nil)
		s.Start("first", idFromEvent)
		sent := orderEvent("A-1", "")
		sent.Headers = amqp.Table{
			"x-rabbitonce-queue": world.Queue, "x-rabbitonce-exchange": "shop", "x-rabbitonce-routing-key": "order.paid",
			"x-rabbitonce-reason": "conflict", "x-rabbitonce-status": int64(204),
		}
		s.PublishTo(world.DeadLetterQueue, sent)
		time.Sleep(time.Second)

		s.run(idFromEvent, "redrive orders --reason conflict")
		must.Contain(s.t, s.run(idFromEvent, "redrive orders"), "left out: 1 dead letter (conflict-unknown)")
		s.wantBooks()
	})
}

func TestACopyNeitherStopsTheQueueNorRepeatsARequest(t *testing.T) {
	const noCopy = "a conflict was sent, but the broker did not confirm its copy: acking it"
	settings := []string{idFromOrder, story.ObserveMode}

	runTopicShop(t, "an alarm", settings, func(s *topicShop) {
		const conflicts = 300
		s.send("order.placed", orderEvent("A-1", ""))
		s.send("order.paid", slices.Repeat([]amqp.Publishing{orderEvent("A-1", "")}, conflicts)...)
		s.send("order.placed", orderEvent("A-2", ""))

		s.Broker.SetAlarm(true)
		s.Start("first")
		time.Sleep(30 * time.Second)

		s.wantBooks("order.placed A-1", "order.placed A-2")
		s.Want("requests", len(s.Requests()), conflicts+2)
		s.WantLogged(conflicts, noCopy, "level=ERROR", "id=A-1", "routing_key=order.paid")
		s.WantSettled()
		s.Broker.SetAlarm(false)
	})

	runTopicShop(t, "a restart while the dead-letter queue is full", settings, func(s *topicShop) {
		story.BlockDeadLetterQueue(s.World)
		r := s.Start("first")
		s.send("order.placed", orderEvent("A-1", ""))
		s.send("order.paid", orderEvent("A-1", ""))
		r.Stop()

		s.Start("second")
		time.Sleep(time.Minute)
		s.Want("requests", len(s.Requests()), 2)
		s.WantLogged(1, noCopy)
	})

	runTopicShop(t, "a short shutdown without a confirm", settings, func(s *topicShop) {
		losePublishes(s.World)
		r := s.Start("first", "SHUTDOWN_GRACE=5s", "FORWARD_TIMEOUT=3s")
		s.send("order.placed", orderEvent("A-1", ""))
		s.send("order.paid", orderEvent("A-1", ""))
		time.Sleep(3 * time.Second)
		r.Stop()

		s.WantQueue(world.Queue, 0, 0)
		s.WantLogged(1, noCopy)
	})
}

// losePublishes replaces the frames of published messages by heartbeats, so that no confirm comes.
func losePublishes(w *world.World) {
	const publishMethod, headerFrame, bodyFrame = 40, 2, 3
	heartbeat := []byte{8, 0, 0, 0, 0, 0, 0, 0xCE}

	story.EditFrames(w, func(f story.ClientFrame) []byte {
		if f.IsBasic(publishMethod) || f[0] == headerFrame || f[0] == bodyFrame {
			return heartbeat
		}
		return f
	})
}

func TestTheWarningOfSharedIDsIsLoggedOnceAnHour(t *testing.T) {
	runTopicShop(t, "resends", []string{idFromOrder, story.ObserveMode}, func(s *topicShop) {
		r := s.Start("first")
		s.send("order.paid", orderEvent("A-1", "at 9"), orderEvent("A-1", "at 10"), orderEvent("A-1", "at 11"))
		s.awaitDeadLetters()
		s.WantLogged(1, conflictWarning, "same_body=false")
		s.WantText("the page", story.StatusPageOf(r), "IDs of their own", "2 with another body")

		time.Sleep(time.Hour)
		s.send("order.paid", orderEvent("A-1", "at 12"))
		s.WantLogged(2, conflictWarning)
	})
}
