package scripted

import (
	"testing"
	"time"

	"rabbitonce/proxy/internal/dev/kit/must"
	"rabbitonce/proxy/internal/dev/kit/world"
)

func TestObserveModeKeepsWhatAnInboxSkips(t *testing.T) {
	settings := []string{idFromOrder, observeMode}
	sendBoth := func(s *topicShop, detailOfPaid string) {
		s.send("order.placed", orderEvent("A-1", ""))
		s.send("order.paid", orderEvent("A-1", detailOfPaid))
	}
	followRemedy := func(s *topicShop, r *world.Replica) {
		s.WantText("check", s.Command("check").Stdout, idFromEvent, "rabbitonce redrive orders --reason conflict-sent")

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
			s.WantLogged(1, sharedIDWarning)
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
		s.WantLogged(0, brakeOn)

		r.Stop()
		s.Start("corrected", idFromEvent)
		for _, line := range []string{"redrive orders", "dead-letters retry orders --all"} {
			must.Contain(s.t, s.run(idFromEvent, line), "left out: 31 dead letter(s) with the reason conflict-sent")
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
		makeRoom := blockDeadLetterQueue(s.World)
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
		s.WantLogged(1, sharedIDWarning)
	})

	runTopicShop(t, "reject mode only warns", append([]string{"DEADLETTER_MODE=reject"}, settings...), func(s *topicShop) {
		r := s.Start("first")
		sendBoth(s, "")
		time.Sleep(time.Minute)

		s.WantRequests("A-1 #1 204", "A-1 #1 flagged 204")
		s.WantFinished()
		s.WantText("the page", statusPageOf(r), "messages share an ID", "no copy is kept")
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
		s.WantLogged(0, sharedIDWarning)
	})
}

func TestTheWarningOfSharedIDsIsLoggedOnceAnHour(t *testing.T) {
	runTopicShop(t, "resends", []string{idFromOrder, observeMode}, func(s *topicShop) {
		r := s.Start("first")
		s.send("order.paid", orderEvent("A-1", "at 9"), orderEvent("A-1", "at 10"), orderEvent("A-1", "at 11"))
		s.awaitDeadLetters()
		s.WantLogged(1, sharedIDWarning, "same_body=false")
		s.WantText("the page", statusPageOf(r), "to what names one event", "2 with another body")

		time.Sleep(time.Hour)
		s.send("order.paid", orderEvent("A-1", "at 12"))
		s.WantLogged(2, sharedIDWarning)
	})
}
