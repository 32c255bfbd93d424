package options

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"rabbitonce/proxy/outbound"
	"rabbitonce/proxy/test/kit/fakebroker"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

func TestAQueueThatDoesNotConfirmGetsFewMessagesAndHoldsUpNoOther(t *testing.T) {
	var confirms story.ConfirmDelay
	world.Run(t, confirms.Options(), func(t *testing.T, w *world.World) {
		p := story.StartPublishing(t, w, "stuck", "other")
		w.Want("before", p.Send("stuck", "first"), story.PublishedAtOnce)
		confirms.Set(time.Minute)
		w.Want("one message", p.Send("stuck", "second"), "504 no-confirm 2s")
		confirms.Set(0)
		w.Want("one that overtakes it", p.Send("stuck", "third"), story.PublishedAtOnce)
		confirms.Set(time.Minute)
		w.Want("a burst", p.SendAtOnce(300, "stuck"), map[string]int{"504 no-confirm 2s": 255, "503 no-room 2s": 45})
		confirms.Set(0)
		w.Want("another queue", p.Send("other", "a"), story.PublishedAtOnce)
		time.Sleep(time.Minute)
		w.Want("afterwards", p.Send("stuck", "last"), story.PublishedAtOnce)
		w.WantQueue("stuck", 259, 0)
	})
}

// The AMQP library keeps every confirm that overtakes a missing one. The test leaves out HTTP, because it takes 65,536 messages.
func TestAChannelIsReplacedBehindAMissingConfirm(t *testing.T) {
	var confirms story.ConfirmDelay
	world.Run(t, confirms.Options(), func(t *testing.T, w *world.World) {
		p := story.StartPublishing(t, w, "stuck")
		w.Broker.DeclareExchange("shop", "direct")
		w.Broker.Bind("shop", "stuck", "stuck")
		publish := func(key string) *outbound.Failure {
			return p.Outbound.Publish(t.Context(), &outbound.Message{Exchange: "shop", Key: key})
		}
		publish("stuck")
		confirms.Set(time.Minute)
		overtaken := make(chan *outbound.Failure, 1)
		go func() { overtaken <- publish("stuck") }()
		time.Sleep(time.Second)
		var senders sync.WaitGroup
		for _, key := range world.IDs("unbound", 132) {
			senders.Go(func() {
				for range 500 {
					if failure := publish(key); failure == nil || failure.Reason != outbound.Unrouted {
						t.Errorf("a message without a binding gave %+v", failure)
						return
					}
				}
			})
		}
		senders.Wait()
		w.WantText("the overtaken message", fmt.Sprint(<-overtaken), "the channel closed before the confirm")
	})
}

func TestPublishingAnswersInTimeWhileTheBrokerIsStalledOrAway(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		p := story.StartPublishing(t, w, "events")
		p.Send("events", "first")
		w.Net.Legs("", world.BrokerAddress)[0].Stall(true)
		w.Want("stalled", p.SendAtOnce(300, "events"), map[string]int{"504 no-confirm 2s": 256, "503 no-room 2s": 44})
		w.SetDown(world.BrokerAddress, true)
		time.Sleep(10 * time.Millisecond)
		w.Want("just gone", p.Send("events", "waits"), "503 broker-away 2s")
		w.Want("gone for PUBLISH_TIMEOUT", p.Send("events", "at once"), "503 broker-away 0s")
	})
}

func TestPublishingAnswersAtOnceInAnAlarm(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		p := story.StartPublishing(t, w, "events")
		w.Broker.SetAlarm(true)
		w.Want("the first", p.Send("events", "a"), "504 no-confirm 200ms")
		w.Want("later ones", p.SendAtOnce(200, "events"), map[string]int{"503 broker-blocked 0s": 200})
		w.Broker.SetAlarm(false)
		time.Sleep(time.Second)
		w.Want("afterwards", p.Send("events", "b"), story.PublishedAtOnce)
		w.Want("the queue", story.IDsInQueue(w, "events"), []string{"a", "b"})
	})
}

func TestFewChannelsServeManyDestinations(t *testing.T) {
	world.Run(t, world.Options{Broker: fakebroker.Options{ChannelMax: 6}}, func(t *testing.T, w *world.World) {
		queues := world.IDs("to", 8)
		p := story.StartPublishing(t, w, queues...)
		for _, queue := range queues {
			w.Want(queue, p.Send(queue, "a"), story.PublishedAtOnce)
		}
		w.Want("a burst", p.SendAtOnce(10, queues...), map[string]int{story.PublishedAtOnce: 80})
		for _, queue := range queues {
			w.WantQueue(queue, 11, 0)
		}
	})
}
