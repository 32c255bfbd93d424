package e2e

import (
	"context"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"rabbitonce/proxy/internal/kit/testkit"
)

// Catches: a pause that cuts a request off, that lets another begin, that keeps messages from other replicas, that costs an attempt, or that a resume does
// not end.
func TestPauseWithARequestUnderWay(t *testing.T) {
	t.Parallel()
	finish := make(chan struct{})
	s := newStand(t, func(r testkit.Received) testkit.Action {
		if r.Key == "first" {
			return testkit.Action{Wait: finish}
		}
		return testkit.Action{}
	})
	replica := s.start(env{"FORWARD_CONCURRENCY": "1", "PREFETCH": "20", "FORWARD_TIMEOUT": "30s", "RETRY_MAX_ATTEMPTS": "1"})
	orders := ids("order", 30)
	s.publish("first")
	s.begun("first", 1)
	s.publish(orders...)
	replica.waitMetric(`rabbitonce_waiting{queue="{queue}"}`, 19)
	waited := replica.drained(http.MethodPost, "http://"+replica.adminAddr()+"/queues/"+s.queue+"/pause?wait=true")
	s.givenBack(len(orders))
	replica.waitMetric(`rabbitonce_queue_paused{queue="{queue}",why="admin"}`, 1)
	replica.waitStatus("paused", func(s status) bool {
		return s.State == "paused" && strings.Contains(strings.Join(s.Missing, "\n"), "paused (admin)")
	})
	replica.hasMetrics(map[string]float64{
		`rabbitonce_queue_paused{queue="{queue}",why="broker"}`: 0, `rabbitonce_queue_paused{queue="{queue}",why="drain"}`: 0,
		`rabbitonce_posts_in_flight{queue="{queue}"}`: 1,
	})
	s.unanswered(waited)
	close(finish)
	s.answeredWith(waited, "200")
	replica.hasMetrics(map[string]float64{
		`rabbitonce_queue_paused{queue="{queue}",why="broker"}`: 0, `rabbitonce_queue_paused{queue="{queue}",why="admin"}`: 1,
		`rabbitonce_session_up{queue="{queue}"}`: 0, `rabbitonce_posts_in_flight{queue="{queue}"}`: 0,
	})
	if n := s.service.Journal.Count(); n != 1 {
		t.Errorf("%d POSTs, want the one that was under way", n)
	}
	replica.pause() // once more
	replica.resume()
	replica.resume()
	s.answered(orders...)
	s.settled()
	s.once(append(orders, "first")...)
	s.noLetters()
	replica.waitLog("paused", "why", "admin")
	replica.waitLog("resumed", "why", "admin")
}

// Catches: a pause that keeps the process from ending, or a restart that does not consume.
func TestPauseThenTerm(t *testing.T) {
	t.Parallel()
	s := newStand(t, nil)
	replica := s.start()
	replica.waitConsuming()
	replica.pauseAndWait()
	s.publish("a")
	replica.term()
	s.start()
	s.answered("a")
	s.settled()
	s.once("a")
}

// Catches: a pause that waits for the brake's pauses, which are minutes, or a resume that forgets the brake.
func TestPauseWhileTheBrakeIsOn(t *testing.T) {
	t.Parallel()
	s := newStand(t, func(testkit.Received) testkit.Action { return testkit.Action{Status: http.StatusNotFound} })
	replica := s.start(env{"FORWARD_BRAKE_AFTER": "3", "RETRY_BACKOFF": "100ms", "FORWARD_CONCURRENCY": "1", "PREFETCH": "10"})
	orders := ids("order", 5)
	s.publish(orders...)
	replica.waitMetric(`rabbitonce_queue_paused{queue="{queue}",why="brake"}`, 1)
	replica.pauseAndWait()
	s.stillness(len(orders))
	posts := s.service.Journal.Count()
	s.service.Behave(nil)
	replica.waitMetric(`rabbitonce_queue_paused{queue="{queue}",why="brake"}`, 1)
	if n := s.service.Journal.Count(); n != posts {
		t.Errorf("%d POSTs while paused", n-posts)
	}
	replica.resume()
	s.answered(orders...)
	s.settled()
	s.noLetters()
}

// Catches: an attempt count lost or reset by a pause while a message waits for its retry.
func TestPauseWhileARetryWaits(t *testing.T) {
	t.Parallel()
	s := newStand(t, func(r testkit.Received) testkit.Action {
		if r.Number == 1 {
			return testkit.Action{Status: http.StatusInternalServerError}
		}
		return testkit.Action{}
	})
	replica := s.start(env{"RETRY_BACKOFF": "2s", "RETRY_HOLD": "10s"})
	s.publish("a")
	s.answeredBy("a", 1)
	replica.waitMetric(`rabbitonce_waiting{queue="{queue}"}`, 1)
	replica.pauseAndWait()
	s.stillness(1)
	replica.resume()
	s.answered("a")
	s.settled()
	posts := s.posts("a", 2)
	if posts[1].Attempt != "2" || posts[1].Unknown {
		t.Errorf("the second POST is attempt %s, unknown %t", posts[1].Attempt, posts[1].Unknown)
	}
	if gap := posts[1].Began.Sub(posts[0].Ended); gap < 1500*time.Millisecond {
		t.Errorf("the retry came after %v, the ladder says 2s less a fifth", gap)
	}
	s.noLetters()
}

// Catches: an order that a pause changes, within a queue and behind a message that is in a POST.
func TestPauseKeepsOrder(t *testing.T) {
	t.Parallel()
	for _, ordering := range []string{"queue", "key:header:customer"} {
		t.Run(ordering, func(t *testing.T) {
			t.Parallel()
			s := newStand(t, func(testkit.Received) testkit.Action { return testkit.Action{Delay: 20 * time.Millisecond} })
			s.singleActive()
			replica := s.start(orderly(ordering))
			orders := ids("order", 60)
			for _, id := range orders {
				s.must(s.client.PublishTo(s.ctx, s.queue, keyed(id, "one")))
			}
			for n := 10; n < 60; n += 10 {
				s.underWay(n)
				replica.pauseAndWait()
				replica.resume()
			}
			s.answered(orders...)
			s.settled()
			s.inOrder(orders)
			s.once(orders...)
			s.noLetters()
		})
	}
}

// Catches: a pause that does not end the wait for an unreachable broker, a resume that does not begin it again, and a queue that is consumed in spite of its
// pause when the broker is back.
func TestPauseDuringABrokerOutage(t *testing.T) {
	t.Parallel()
	s := newStand(t, nil)
	l := s.newLegs()
	replica := s.start(l.env)
	replica.waitConsuming()
	l.amqp.Refuse()
	l.amqp.Reset()
	replica.waitMissing("consumer")
	replica.pauseAndWait()
	s.publish("a")
	s.must(l.amqp.Reopen())
	s.stillness(1)
	replica.resume()
	s.answered("a")
	replica.pause()
	replica.resume() // before the pause was complete, perhaps
	s.publish("b")
	s.answered("b")
	s.settled()
	s.once("a", "b")
}

// Catches: a pause that takes a request for over because its session is gone.
func TestPauseAfterTheSessionWasLost(t *testing.T) {
	t.Parallel()
	finish := make(chan struct{})
	s := newStand(t, func(r testkit.Received) testkit.Action {
		if r.Number == 1 {
			return testkit.Action{Wait: finish}
		}
		return testkit.Action{}
	})
	l := s.newLegs()
	replica := s.start(l.env)
	s.publish("a")
	s.begun("a", 1)
	l.amqp.Refuse()
	l.amqp.Reset()
	replica.waitMissing("consumer")
	waited := replica.drained(http.MethodPost, "http://"+replica.adminAddr()+"/drain")
	replica.waitMetric(`rabbitonce_queue_paused{queue="{queue}",why="drain"}`, 1)
	s.must(l.amqp.Reopen())
	s.stillness(1)
	s.unanswered(waited)
	close(finish)
	s.answeredWith(waited, "200")
	replica.does(http.MethodDelete, "/drain")
	s.emptied()
	s.settled()
	s.once("a")
}

// Catches: pauses that cost a message so many returns that the broker drops it.
func TestManyPausesLoseNothing(t *testing.T) {
	t.Parallel()
	s := newStand(t, func(r testkit.Received) testkit.Action {
		if strings.HasPrefix(r.Key, "blocker") {
			return testkit.Action{Status: http.StatusServiceUnavailable, Header: http.Header{"Retry-After": {"1"}}}
		}
		return testkit.Action{}
	})
	s.must(s.client.Delete(s.queue))
	s.must(s.client.DeclareQuorum(s.queue, map[string]any{"x-delivery-limit": int32(3)}))
	replica := s.start(env{"RETRY_HOLD": "20s", "FORWARD_TIMEOUT": "5s"})
	orders := []string{"blocker-1", "blocker-2", "blocker-3"}
	s.publish(orders...)
	for n := range 6 {
		replica.waitConsuming()
		if n < 2 { // from the second return on they are in a wait queue
			replica.waitMetric(`rabbitonce_waiting{queue="{queue}"}`, 3)
		}
		replica.pauseAndWait()
		replica.resume()
	}
	s.service.Behave(nil)
	s.answered(orders...)
	s.settled()
	s.noLetters()
}

// Catches: a message lost, or executed twice, where pauses, resumes and drains of several operators overlap.
func TestPausesThatCross(t *testing.T) {
	t.Parallel()
	s := newStand(t, func(testkit.Received) testkit.Action { return testkit.Action{Delay: 5 * time.Millisecond} })
	replica := s.start(env{"PREFETCH": "20"})
	orders := ids("order", 300)
	s.publish(orders...)
	var people sync.WaitGroup
	for _, step := range [][2]string{
		{http.MethodPost, "/queues/" + s.queue + "/pause"},
		{http.MethodPost, "/queues/" + s.queue + "/pause?wait=true"},
		{http.MethodPost, "/queues/" + s.queue + "/resume"},
		{http.MethodPost, "/drain"},
		{http.MethodDelete, "/drain"},
	} {
		people.Go(func() {
			for range 40 {
				ctx, cancel := context.WithTimeout(s.ctx, 300*time.Millisecond) // a waiting client disconnects
				request, err := http.NewRequestWithContext(ctx, step[0], "http://"+replica.adminAddr()+step[1], http.NoBody)
				if err != nil {
					panic(err)
				}
				if response, err := http.DefaultClient.Do(request); err == nil {
					_ = response.Body.Close()
				}
				cancel()
			}
		})
	}
	people.Wait()
	http.DefaultClient.CloseIdleConnections()
	replica.resume()
	s.answered(orders...)
	s.settled()
	s.once(orders...)
	s.noLetters()
}
