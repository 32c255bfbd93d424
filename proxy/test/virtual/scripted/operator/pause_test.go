package operator

import (
	"math/rand/v2"
	"net/http"
	"sync"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/testseed"
	"rabbitonce/proxy/test/kit/world"
)

func TestAPauseFinishesTheRequestInFlightAndReturnsTheRest(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		w.Script("slow", world.Reply{Delay: 10 * time.Second})
		r := w.Start("first", "FORWARD_CONCURRENCY=1", "PREFETCH=10", "RETRY_MAX_ATTEMPTS=1")
		all := append([]string{"slow"}, world.IDs("order", 15)...)
		w.Publish("slow")
		time.Sleep(time.Second)
		w.Publish(all[1:]...)
		time.Sleep(time.Second)
		w.WantQueue(world.Queue, 6, 10)
		r.WantMetric("rabbitonce_waiting", 9)
		paused := r.AdminAsync(story.PauseAndWait)
		time.Sleep(time.Second)
		w.WantQueue(world.Queue, 15, 1)
		r.WantState("paused", "paused (admin)")
		r.WantMetric(`rabbitonce_queue_paused{why="admin"}`, 1)
		r.WantMetric("rabbitonce_queue_paused", 1) // no other cause
		r.WantMetric("rabbitonce_posts_in_flight", 1)
		time.Sleep(time.Minute)
		story.WantAnsweredAt(w, paused(), "10s")
		r.WantMetric("rabbitonce_queue_paused", 1)
		r.WantMetric("rabbitonce_session_up", 0)
		r.WantMetric("rabbitonce_posts_in_flight", 0)
		w.WantOnce("slow")
		for _, request := range []string{story.PauseRequest, story.ResumeRequest, story.ResumeRequest} {
			r.WantAdmin(request, http.StatusOK)
		}
		time.Sleep(time.Second)
		w.WantOnce(all...)
		w.WantSettled()
		w.WantLogged(1, "paused", "why=admin")
		w.WantLogged(1, "resumed", "why=admin")
	})
}

func TestAPauseEndsWithItsProcess(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		first := w.Start("first")
		time.Sleep(time.Second)
		first.WantAdmin(story.PauseAndWait, http.StatusOK)
		w.Publish("a")
		w.Until(2 * time.Second)
		w.WantDuration("the end", first.Stop(), "2s")
		w.Start("second")
		time.Sleep(time.Second)
		w.WantRequests("a #1 200 @2s")
		w.WantSettled()
	})
}

func TestAPauseKeepsTheAttemptsAndTheBackoff(t *testing.T) {
	world.Run(t, world.Options{}.With(world.Fails500), func(t *testing.T, w *world.World) {
		w.Script("a", world.Reply{Status: 500}, world.Reply{})
		r := w.Start("first", "RETRY_BACKOFF=5s")
		w.Publish("a")
		time.Sleep(time.Second)
		story.WantAnsweredAt(w, r.Admin(story.PauseAndWait), "1s")
		time.Sleep(time.Second)
		w.WantQueue(world.Queue, 1, 0)
		r.WantAdmin(story.ResumeRequest, http.StatusOK)
		time.Sleep(time.Minute)
		w.WantRequests("a #1 500", "a #2 200 +4s..5.3s")
		w.WantSettled()
	})
}

func TestPausesKeepTheOrder(t *testing.T) {
	for _, ordering := range []string{"queue", "key:header:customer"} {
		world.RunCase(t, ordering, world.Options{Arguments: amqp.Table{"x-single-active-consumer": true}}, func(t *testing.T, w *world.World) {
			w.Handle(world.Always(world.Reply{Delay: time.Second}))
			r := w.Start("first", "ORDERING="+ordering, world.RetryUnknown)
			orders := world.IDs("order", 30)
			for _, id := range orders {
				w.PublishTo(world.Queue, amqp.Publishing{MessageId: id, Headers: amqp.Table{"customer": "one"}})
			}
			for range 5 {
				time.Sleep(3500 * time.Millisecond)
				r.WantAdmin(story.PauseAndWait, http.StatusOK)
				r.WantAdmin(story.ResumeRequest, http.StatusOK)
			}
			time.Sleep(time.Minute)
			w.WantDone(orders...)
			w.WantOnce(orders...)
			w.WantSettled()
		})
	}
}

func TestAPauseOutlastsABrokerOutage(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		r := w.Start("first")
		time.Sleep(time.Second)
		w.SetDown(world.BrokerAddress, true)
		w.Until(time.Minute)
		r.WantState("waiting", "consumer")
		story.WantAnsweredAt(w, r.Admin(story.PauseAndWait), "1m")
		w.Publish("a")
		w.SetDown(world.BrokerAddress, false)
		w.Until(2 * time.Minute)
		w.Want("consumers", w.Broker.Consumers(world.Queue), 0)
		r.WantAdmin(story.ResumeRequest, http.StatusOK)
		time.Sleep(time.Second)
		r.WantAdmin(story.PauseRequest, http.StatusOK)
		r.WantAdmin(story.ResumeRequest, http.StatusOK) // before the pause is complete
		w.Publish("b")
		time.Sleep(time.Minute)
		w.WantRequests("a #1 200 @2m", "b #1 200")
		w.WantSettled()
	})
}

func TestOverlappingPausesResumesAndDrainsLoseAndRepeatNothing(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		w.Handle(world.Always(world.Reply{Delay: 5 * time.Millisecond}))
		r := w.Start("first", "PREFETCH=20")
		orders := world.IDs("order", 100)
		w.Publish(orders...)
		seed := testseed.Get(t)
		var operators sync.WaitGroup
		for i, request := range []string{story.PauseRequest, story.PauseAndWait, story.ResumeRequest, "POST /drain", "DELETE /drain"} {
			operators.Go(func() {
				random := rand.New(rand.NewPCG(seed, uint64(i)))
				for range 40 {
					time.Sleep(time.Duration(random.IntN(20)) * time.Millisecond)
					r.Admin(request)
				}
			})
		}
		operators.Wait()
		r.WantAdmin(story.ResumeRequest, http.StatusOK)
		time.Sleep(2 * time.Minute)
		w.WantOnce(orders...)
		w.WantSettled()
	})
}
