package scripted

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/internal/kit/fakebroker"
	"rabbitonce/proxy/internal/kit/world"
)

const withManagement = "RABBITMQ_MANAGEMENT_URL=http://" + world.ManagementAddress

type object = map[string]any

// story is a world with a quorum queue, whose service defers every message unless it is ready or failing.
type story struct {
	*world.World
	t *testing.T

	ready, failing atomic.Bool
}

func tell(t *testing.T, version string, arguments amqp.Table, environ []string, plot func(*story)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		s := &story{t: t}
		s.World = world.New(t, world.Options{Environ: environ, Broker: fakebroker.Options{Version: version}, Answer: func(world.Request) int {
			switch {
			case s.failing.Load():
				return http.StatusInternalServerError
			case s.ready.Load():
				return http.StatusOK
			}
			return http.StatusServiceUnavailable
		}})
		all := amqp.Table{"x-queue-type": "quorum"}
		for name, value := range arguments {
			all[name] = value
		}
		if err := s.Broker.Declare(world.Queue, all); err != nil {
			t.Fatal(err)
		}
		plot(s)
	})
}

func (s *story) setPolicy(definition object) {
	s.Broker.SetPolicy(fakebroker.Policy{Name: "p", Pattern: "^" + world.Queue + "$", Definition: definition})
}

func (s *story) publish(ids ...string) {
	for _, id := range ids {
		s.Publish(id)
	}
}

// done wants these successes, in this order, and no message deleted by the broker.
func (s *story) done(ids ...string) {
	s.t.Helper()
	var got []string
	for _, r := range s.Requests() {
		if r.Status == http.StatusOK {
			got = append(got, r.ID)
		}
	}
	if drops := s.Broker.Drops(); !slices.Equal(got, ids) || len(drops) > 0 {
		s.t.Errorf("done: %v, want %v; deleted: %v", got, ids, drops)
	}
}

// mostReturns is the highest delivery count that the service has seen.
func (s *story) mostReturns() (most int) {
	for _, r := range s.Requests() {
		var count int
		_, _ = fmt.Sscan(r.Header.Get("RabbitMQ-Header-X-Delivery-Count"), &count)
		most = max(most, count)
	}
	return most
}

func TestADelayedRetryStopsAnOrderedQueueUntilItIsCorrected(t *testing.T) {
	for _, when := range []string{"before the start", "while running"} {
		t.Run(when, func(t *testing.T) {
			tell(t, "4.3.6", nil, []string{withManagement, "ORDERING=queue"}, func(s *story) {
				s.ready.Store(true)
				delaying := object{"delayed-retry-type": "all", "delayed-retry-min": 60_000}
				if when == "before the start" {
					s.setPolicy(delaying)
				}
				r := s.Start("first")
				time.Sleep(time.Second)
				s.setPolicy(delaying)
				time.Sleep(61 * time.Second)
				s.publish("a", "b", "c")
				time.Sleep(time.Minute)
				r.SetPaused(true)
				time.Sleep(time.Minute)
				r.SetPaused(false)
				time.Sleep(time.Minute)
				s.done()
				if missing := r.Status().Missing; !strings.Contains(strings.Join(missing, "\n"), "the policy p sets delayed-retry-type") {
					s.t.Errorf("/status: %v", missing)
				}
				s.setPolicy(object{"delivery-limit": -1})
				time.Sleep(61 * time.Second)
				s.done("a", "b", "c")
				if missing := r.Status().Missing; len(missing) > 0 {
					s.t.Errorf("/status: %v", missing)
				}
			})
		})
	}
}

func TestMessagesLeaveBeforeAShortConsumerTimeout(t *testing.T) {
	tell(t, "4.0.5", nil, []string{withManagement}, func(s *story) {
		s.setPolicy(object{"consumer-timeout": 300_000, "delivery-limit": 3})
		r := s.Start("first")
		s.publish("a")
		time.Sleep(time.Second / 2)
		s.SetStoreDown(true)
		time.Sleep(time.Hour)
		s.ready.Store(true)
		s.SetStoreDown(false)
		time.Sleep(5 * time.Minute)
		s.done("a")
		if i := slices.IndexFunc(s.Logs(), func(l world.Line) bool { return l.Fields["why"] == "ack-timeout" }); i >= 0 {
			s.t.Errorf("%s: %v", r.Name, s.Logs()[i])
		}
	})
}

func TestAttemptsWithoutAClaimAreCountedThroughAShortConsumerTimeout(t *testing.T) {
	tell(t, "4.3.6", nil, []string{withManagement, "DEDUP_ON_MISSING_ID=forward"}, func(s *story) {
		s.setPolicy(object{"consumer-timeout": 1_200_000})
		s.failing.Store(true)
		s.Start("first")
		s.publish("")
		time.Sleep(3 * time.Hour)
		if letters := s.Broker.Messages(world.DeadLetterQueue); len(s.Requests()) != 6 || len(letters) != 1 {
			s.t.Errorf("%d requests and %d dead letters, want 6 and 1", len(s.Requests()), len(letters))
		}
	})
}

func TestARejectThatHadToWaitCanBeMovedBack(t *testing.T) {
	tell(t, "4.3.6", nil, []string{withManagement, "DEADLETTER_MODE=reject", "RETRY_MAX_ATTEMPTS=1"}, func(s *story) {
		s.failing.Store(true)
		s.Start("first")
		s.publish("a")
		time.Sleep(20 * time.Minute)
		if err := s.Broker.Declare("graveyard", amqp.Table{ // it moves the letter back, as a shovel would
			"x-message-ttl": int64(3_600_000), "x-dead-letter-exchange": "", "x-dead-letter-routing-key": world.Queue,
		}); err != nil {
			s.t.Fatal(err)
		}
		s.setPolicy(object{"dead-letter-exchange": "", "dead-letter-routing-key": "graveyard"})
		time.Sleep(30 * time.Minute)
		s.failing.Store(false)
		s.ready.Store(true)
		time.Sleep(time.Hour)
		s.done("a")
	})
}

func TestPausesStayWithinADeliveryLimitOfOne(t *testing.T) {
	tell(t, "4.0.5", nil, []string{withManagement, "RETRY_BACKOFF=1s"}, func(s *story) {
		s.setPolicy(object{"delivery-limit": 1})
		r := s.Start("first")
		s.publish("a")
		for range 6 {
			time.Sleep(time.Minute)
			r.SetPaused(true)
			time.Sleep(time.Minute)
			r.SetPaused(false)
		}
		s.ready.Store(true)
		time.Sleep(time.Minute)
		s.done("a")
	})
}

func TestAnOrderedQueueIsHandedOverOnlyToAStandby(t *testing.T) {
	for name, c := range map[string]struct {
		standby bool
		policy  object
		environ []string
		want    int // hand-overs in six pauses
	}{
		"no standby":              {false, object{"delivery-limit": -1}, []string{withManagement}, 0},
		"the policy is unchecked": {true, object{"delivery-limit": 5}, nil, 2},
		"a low limit is known":    {true, object{"delivery-limit": 4}, []string{withManagement}, 0},
		"known to have no limit":  {true, object{"delivery-limit": -1}, []string{withManagement}, 6},
	} {
		t.Run(name, func(t *testing.T) {
			declared := amqp.Table{"x-single-active-consumer": true, "x-delivery-limit": int64(-1)}
			tell(t, "4.3.6", declared, append(c.environ, "ORDERING=queue", "RETRY_BACKOFF=1s"), func(s *story) {
				s.setPolicy(c.policy)
				s.publish("a", "b", "c")
				replicas := []*world.Replica{s.Start("first")}
				time.Sleep(time.Second)
				if c.standby {
					replicas = append(replicas, s.Start("second"))
				}
				for range 6 {
					time.Sleep(10 * time.Second)
					active := replicas[slices.IndexFunc(replicas, func(r *world.Replica) bool { return r.Status().Queues[0].Waiting > 0 })]
					active.SetPaused(true)
					time.Sleep(10 * time.Second)
					active.SetPaused(false)
				}
				s.ready.Store(true)
				time.Sleep(time.Minute)
				if s.done("a", "b", "c"); s.mostReturns() != c.want {
					s.t.Errorf("%d hand-overs, want %d", s.mostReturns(), c.want)
				}
			})
		})
	}
}

// A replica that has never had a message stands by, but not for itself.
func TestAReplicaIsNotItsOwnStandby(t *testing.T) {
	tell(t, "4.3.6", amqp.Table{"x-single-active-consumer": true}, []string{"ORDERING=queue"}, func(s *story) {
		r := s.Start("first")
		time.Sleep(time.Minute + time.Second/2)
		s.publish("a")
		time.Sleep(time.Second / 10)
		r.SetPaused(true)
		time.Sleep(time.Minute)
		if ready, held := s.Broker.Count(world.Queue); ready != 0 || held != 1 {
			s.t.Errorf("%d ready and %d held, want the message held", ready, held)
		}
	})
}

func TestOnlyAQueueThatCanExpireIsRefreshed(t *testing.T) {
	for name, c := range map[string]struct {
		environ []string
		want    bool
	}{"unchecked": {nil, true}, "checked": {[]string{withManagement}, false}} {
		t.Run(name, func(t *testing.T) {
			tell(t, "4.3.6", nil, c.environ, func(s *story) {
				r := s.Start("first")
				r.SetPaused(true)
				time.Sleep(time.Minute)
				s.publish("a")
				time.Sleep(time.Hour)
				r.SetPaused(false)
				time.Sleep(time.Second / 2)
				if header := s.Requests()[0].Header; (header.Get("RabbitMQ-Header-X-Acquired-Count") != "") != c.want || s.mostReturns() > 0 {
					s.t.Errorf("headers: %v", header)
				}
			})
		})
	}
}
