//go:build release

package alerts

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/world"
)

const (
	brakeOn          = "RabbitonceBrakeOn"
	nothingSucceeds  = "RabbitonceNothingSucceeds"
	workLate         = "RabbitonceWorkLate"
	mostRequestsFail = "RabbitonceMostRequestsFail"
	unknownOutcomes  = "RabbitonceUnknownOutcomes"
)

// situation is something that happens to a queue, and the alerts that it must raise.
type situation struct {
	name     string
	replicas int
	play     func(*scene)

	settings  []string   // besides the defaults
	arguments amqp.Table // of the queue

	raises []string
	within time.Duration // 0 for 10 minutes
	never  string        // the severities that it must not raise at any time
	lasts  bool          // the raised alerts are critical, and fire from the third minute to the tenth without a gap
	ends   bool          // at the end, no alert fires except those that report past events

	sound  bool // the page stays green, and the log has no warning
	pauses bool // the page of a sound setup may show a pause
}

// Sets of severities, as regular expressions.
const (
	critical = "critical"
	anyAlert = "warning|critical"
)

var (
	success     = world.Reply{Status: http.StatusNoContent, Delay: 20 * time.Millisecond}
	serverError = world.Reply{Status: http.StatusInternalServerError, Delay: 20 * time.Millisecond}
	unavailable = world.Reply{Status: http.StatusServiceUnavailable, Delay: 20 * time.Millisecond}
)

// The settings under which the failures of a situation are retried, and do not become dead letters at once.
var (
	retries500     = []string{world.Fails500}
	retriesUnknown = []string{world.RetryUnknown}
)

var situations = []situation{
	{name: "a rate limit", replicas: 1, play: rateLimit, never: critical, ends: true},
	{
		name: "503 to all", replicas: 2, play: outage(unavailable, 22*time.Minute, 2*time.Second),
		raises: []string{nothingSucceeds, workLate, mostRequestsFail}, ends: true,
	},
	{
		name: "500 to all", replicas: 1, settings: retries500, play: outage(serverError, 12*time.Minute, 500*time.Millisecond),
		raises: []string{nothingSucceeds, workLate, mostRequestsFail}, ends: true,
	},
	{name: "422 to all", replicas: 2, play: rejectAll(1, 500*time.Millisecond), raises: []string{brakeOn}, lasts: true},
	{name: "422 to all of a slow queue", replicas: 1, play: rejectAll(1, 20*time.Second), raises: []string{brakeOn}},
	{name: "422 to all of a few bursts", replicas: 1, play: rejectAll(100, 4*time.Minute), raises: []string{brakeOn}},
	{name: "422 to all from the start", replicas: 1, play: rejectFromTheStart, raises: []string{brakeOn}, lasts: true},
	{
		name: "every tenth hangs", replicas: 1, settings: retriesUnknown, play: partialOutage(world.Reply{Hang: true}, 1, 10),
		raises: []string{unknownOutcomes, workLate}, never: critical,
	},
	{
		name: "every tenth fails after 30 s", replicas: 1, settings: retries500,
		play:   partialOutage(world.Reply{Status: http.StatusInternalServerError, Delay: 30 * time.Second}, 1, 10),
		raises: []string{workLate}, never: critical,
	},
	{
		name: "three of four fail", replicas: 2, settings: retries500, play: partialOutage(serverError, 3, 4),
		raises: []string{mostRequestsFail, workLate}, never: critical,
	},
	{
		name: "one bad message after a start", replicas: 1, settings: retries500, play: oneBadMessage,
		raises: []string{workLate}, never: critical, ends: true,
	},
	{
		name: "eight bad messages on a quiet queue", replicas: 1, settings: retries500, play: eightBadMessages,
		raises: []string{workLate}, never: critical,
	},
}

// rateLimit accepts ten messages a second, and answers the rest 429 without Retry-After.
func rateLimit(s *scene) {
	var mu sync.Mutex
	requestsBySecond := map[int64]int{}

	s.Handle(func(r world.Request) world.Reply {
		mu.Lock()
		defer mu.Unlock()

		requestsBySecond[r.At.Unix()]++
		if requestsBySecond[r.At.Unix()] > 10 {
			return world.Reply{Status: http.StatusTooManyRequests}
		}
		return success
	})

	s.publish(600)
	s.pass(15 * time.Minute)
	s.WantSettled()
}

// outage fails every request. After the repair, the traffic goes on.
func outage(failure world.Reply, length, gap time.Duration) func(*scene) {
	return func(s *scene) {
		s.publishSteadily(10*time.Second, gap)

		s.Handle(world.Always(failure))
		s.publishSteadily(length, gap)

		s.Handle(world.Always(success))
		s.publishSteadily(13*time.Minute, 5*time.Second) // the last retries come after the longest pause
	}
}

// rejectAll is a service that has worked, and then rejects every message for ten minutes. They arrive in bursts.
func rejectAll(burst int, gap time.Duration) func(*scene) {
	return func(s *scene) {
		s.publishSteadily(10*time.Second, time.Second)

		s.Handle(world.Always(world.Reply{Status: http.StatusUnprocessableEntity, Delay: 20 * time.Millisecond}))
		for passed := time.Duration(0); passed < 10*time.Minute; passed += gap {
			s.publish(burst)
			s.pass(gap)
		}
	}
}

// rejectFromTheStart is a release that has never worked. The brake lets go of its backlog after five minutes.
func rejectFromTheStart(s *scene) {
	s.Handle(world.Always(world.Reply{Status: http.StatusUnprocessableEntity, Delay: 20 * time.Millisecond}))
	s.publish(300)
	s.pass(10 * time.Minute)
	s.WantQueue(world.DeadLetterQueue, 300, 0)
}

// partialOutage fails the last few of every so many messages, of which two arrive each second.
func partialOutage(failure world.Reply, few, ofEvery int) func(*scene) {
	return func(s *scene) {
		s.Handle(func(r world.Request) world.Reply {
			number, _ := strconv.Atoi(strings.TrimPrefix(r.ID, "m-"))
			if number%ofEvery >= ofEvery-few {
				return failure
			}
			return success
		})
		s.publishSteadily(11*time.Minute, 500*time.Millisecond)
	}
}

func oneBadMessage(s *scene) {
	s.Handle(world.Always(serverError))
	s.publish(1)
	s.pass(20 * time.Minute)
}

func eightBadMessages(s *scene) {
	s.publishSteadily(10*time.Second, time.Second)

	s.Handle(world.Always(serverError))
	s.publish(8)
	s.pass(45 * time.Minute)
}

func quietNight(s *scene) { s.publishSteadily(90*time.Minute, 45*time.Minute) }

func rollingDeploy(s *scene) {
	s.Handle(world.Always(world.Reply{Status: http.StatusNoContent, Delay: 2 * time.Second}))

	for i, old := range s.replicas {
		s.publishSteadily(2*time.Minute, time.Second)
		next := s.Start(old.Name + "-new")
		old.Stop()
		s.replicas[i] = next
	}
	s.publishSteadily(8*time.Minute, time.Second)
}

// backlog takes 25 minutes.
func backlog(s *scene) {
	s.Handle(world.Always(world.Reply{Status: http.StatusNoContent, Delay: 4 * time.Second}))
	s.publish(1500)
	s.pass(27 * time.Minute)
	s.WantSettled()
}

// scheduledTasks are due after 80 minutes, which takes two deferrals. Nothing else succeeds meanwhile.
func scheduledTasks(s *scene) {
	due := time.Now().Add(80 * time.Minute)

	s.Handle(func(world.Request) world.Reply {
		if !time.Now().Before(due) {
			return success
		}
		seconds := strconv.Itoa(int(time.Until(due).Seconds()) + 1)
		return world.Reply{Status: http.StatusTooManyRequests, Header: http.Header{"Retry-After": {seconds}}}
	})

	s.publish(100)
	s.pass(85 * time.Minute)
	s.WantSettled()
}

// scene is a world whose replicas are scraped while time passes.
type scene struct {
	*world.World
	t         *testing.T
	recorder  *recorder
	replicas  []*world.Replica
	lost      string // the name of a replica that was killed or frozen, whose simulated process still logs
	published int
	situation situation
}

// Start starts a replica that samples its history, as it does in a process with listeners.
func (s *scene) Start(name string, settings ...string) *world.Replica {
	replica := s.World.Start(name, settings...)
	s.t.Cleanup(replica.History.Start())
	return replica
}

// pass lets time pass, and makes the scrapes that are due meanwhile.
func (s *scene) pass(d time.Duration) {
	end := s.Elapsed() + d

	for next := s.recorder.lastScrape() + scrapeInterval; next <= end; next += scrapeInterval {
		s.Until(next)
		must.Succeed(s.t, s.recorder.scrape(s.replicas))
		if s.situation.sound {
			s.wantGreenPages()
		}
	}
	s.Until(end)
}

func (s *scene) publish(count int) {
	for range count {
		s.PublishTo(world.Queue, world.Message(fmt.Sprint("m-", s.published)))
		s.published++
	}
}

func (s *scene) publishSteadily(length, gap time.Duration) {
	for range length / gap {
		s.publish(1)
		s.pass(gap)
	}
}
