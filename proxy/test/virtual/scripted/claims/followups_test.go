package claims

import (
	"fmt"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

const (
	keyReplaced    = "a routing key was replaced by the first one in the message's headers"
	copiesHeaders  = "new events seem to copy the headers of a retried message"
	paidOrderEvent = "order.paid+A-1"
)

// takeFailedPayment lets order.paid fail once with a status, and removes its copy from the queue in which it then arrives.
func (s *topicShop) takeFailedPayment(status int, queue string) amqp.Publishing {
	s.answerFirst("order.paid", world.Reply{Status: status})
	r := s.Start("failing", "RETRY_BACKOFF=1m")
	s.send("order.paid", orderEvent("A-1", ""))
	s.awaitDeadLetters()
	r.Stop()
	time.Sleep(2 * time.Minute)

	taken := s.Broker.Messages(queue)[0].Publishing
	s.Broker.Purge(queue)
	return taken
}

func TestAFollowUpWithCopiedHeadersKeepsItsKey(t *testing.T) {
	for status, queue := range map[int]string{422: world.DeadLetterQueue, 500: world.Queue} {
		for _, setting := range []string{idFromEvent, "DEDUP_ID_FROM=hash"} {
			runTopicShop(t, fmt.Sprint(status, setting), []string{setting, "RETRY_BACKOFF=30s", world.Fails500}, func(s *topicShop) {
				cause := s.takeFailedPayment(status, queue)
				s.Start("first")
				s.PublishTo(world.Queue, cause)
				time.Sleep(time.Minute)

				s.answerFirst("order.invoiced", world.Reply{Status: 500})
				s.send("order.invoiced", cause)
				time.Sleep(2 * time.Minute)

				s.wantBooks("order.paid A-1", "order.invoiced A-1")
				s.WantFinished()
				s.WantLogged(0, keyReplaced, "delivered_key=order.invoiced")
				s.Want("a move is logged", len(s.Logged(keyReplaced)) > 0, queue == world.DeadLetterQueue)
			})
		}
	}
}

func TestAFollowUpThatTheBrokerDeadLettersIsRedrivenAsItself(t *testing.T) {
	for status, queue := range map[int]string{422: world.DeadLetterQueue, 500: world.Queue} {
		runTopicShop(t, fmt.Sprint(status), []string{idFromEvent, world.Fails500}, func(s *topicShop) {
			s.Broker.Unbind("delay", "", "delay")
			s.Declare("failed", nil)
			s.Broker.Bind("delay", "", "failed")

			followUp := s.takeFailedPayment(status, queue)
			followUp.Expiration = "100"
			s.send("order.invoiced", followUp)
			s.WantQueue("failed", 1, 0)

			s.Start("first")
			s.run("", "dead-letters retry orders --all --from failed")
			s.wantBooks("order.invoiced A-1")
		})
	}
}

func TestACopyKeepsItsIDOnEveryWayBack(t *testing.T) {
	for status, queue := range map[int]string{422: world.DeadLetterQueue, 500: world.Queue} {
		for _, way := range [][2]string{
			{"shop", "order.paid"}, {"shop", world.Queue}, {"shop", world.DeadLetterQueue}, {"delay", "later"}, {"back", "again"},
		} {
			runTopicShop(t, fmt.Sprint(status, way), []string{idFromEvent, world.Fails500}, func(s *topicShop) {
				s.Broker.DeclareExchange("back", "fanout")
				s.Broker.Bind("back", "", world.Queue)
				failed := s.takeFailedPayment(status, queue)

				s.Start("first")
				s.Broker.Send(way[0], way[1], failed)
				time.Sleep(time.Minute)

				s.wantBooks("order.paid A-1")
				s.Want("requests", len(s.Requests(paidOrderEvent)), 2)
			})
		}
	}
}

func TestADoubtfulReplacementOfTheKeyIsReported(t *testing.T) {
	runTopicShop(t, "a loop, and then a follow-up", []string{idFromEvent}, func(s *topicShop) {
		s.sendThroughLoop("order.paid", orderEvent("A-1", ""))
		followUp := orderEvent("A-2", "")
		followUp.Headers = s.Broker.Messages(world.Queue)[0].Publishing.Headers

		r := s.Start("first")
		s.send("order.paid", orderEvent("A-3", ""))
		s.WantLogged(1, keyReplaced, "level=INFO", "delivered_key=retry", "routing_key=order.paid")
		s.WantLogged(0, copiesHeaders)

		s.send("order.invoiced", followUp)
		s.WantLogged(1, keyReplaced, "delivered_key=order.invoiced")

		s.send("order.invoiced", orderEvent("A-3", ""))
		s.WantLogged(1, copiesHeaders, "level=WARN")
		must.Contain(s.t, story.StatusPageOf(r), copiesHeaders)
		must.Contain(s.t, s.Command("check").Stdout, copiesHeaders)

		time.Sleep(16 * time.Minute)
		s.send("order.invoiced", orderEvent("A-4", ""))
		must.Omit(s.t, story.StatusPageOf(r), copiesHeaders)
	})
}

func TestTheSuggestedIDSkipsNoMovedEvent(t *testing.T) {
	suggestion := func(s *topicShop) string {
		r := s.Start("first")
		defer r.Stop()

		s.send("order.paid", orderEvent("A-1", ""))
		s.send("order.shipped", orderEvent("A-1", ""))
		s.awaitDeadLetters()
		return r.Status().Queues[0].SharedIDs.Cure
	}

	runTopicShop(t, "moved events are kept", []string{idFromOrder}, func(s *topicShop) {
		s.Start("second", "DEDUP_ID_FROM="+suggestion(s))
		s.PublishTo(world.Queue, orderEvent("A-2", ""), orderEvent("A-2", ""))
		s.awaitDeadLetters()

		s.WantFinished("conflict", "missing-id", "missing-id")
	})

	runTopicShop(t, "a later source", []string{idFromOrder + ",message-id"}, func(s *topicShop) {
		s.Want("the suggestion", suggestion(s), "routing-key+json:/orderId,routing-key+message-id")
	})

	for _, fallback := range []string{idFromOrder + ",hash", "DEDUP_ON_MISSING_ID=hash"} {
		runTopicShop(t, fallback, []string{idFromOrder, fallback}, func(s *topicShop) {
			s.Want("the suggestion", suggestion(s), "")
		})
	}
}
