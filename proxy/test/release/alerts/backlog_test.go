//go:build release

package alerts

import (
	"net/http"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/world"
)

const stallLimit = 15 * time.Minute

var (
	fallingBehind = []string{"RabbitonceFallingBehind"}
	notMoving     = []string{"RabbitonceNotMoving"}
	otherConsumer = []string{"RabbitonceOtherConsumer"}

	singleActive        = amqp.Table{"x-single-active-consumer": true}
	classicSingleActive = amqp.Table{"x-single-active-consumer": true, "x-queue-type": "classic"}

	oneSlot  = []string{"FORWARD_CONCURRENCY=1"}
	ordered  = []string{"ORDERING=queue", world.RetryUnknown}
	lowRate  = []string{"FORWARD_RATE=0.05"}
	longJobs = []string{"FORWARD_WORK_MAX=30m", "FORWARD_SILENCE=25m"}

	slow = after(20 * time.Second)

	// The loads, for a replica that needs 20 seconds for a message.
	overload     = load{reply: slow, gap: 7 * time.Second, length: stallLimit}
	levelBacklog = load{reply: slow, first: 40, gap: 20 * time.Second, length: stallLimit}
	smallBacklog = load{reply: slow, first: 12, gap: 20 * time.Second, length: stallLimit}
	anImport     = load{reply: slow, first: 70, length: stallLimit}
	trickle      = load{reply: success, gap: 20 * time.Second, length: stallLimit}
)

var backlogSituations = []situation{
	{name: "a slow service", replicas: 1, settings: oneSlot, play: overload.play, raises: fallingBehind, within: stallLimit, never: critical},
	{
		name: "three slow replicas", replicas: 3, settings: oneSlot,
		play:   load{reply: after(50 * time.Second), gap: 5 * time.Second, length: 16 * time.Minute}.play,
		raises: fallingBehind, within: 16 * time.Minute, never: critical,
	},
	{
		name: "too low a rate", replicas: 1, settings: lowRate,
		play:   load{reply: success, gap: 7 * time.Second, length: 18 * time.Minute}.play,
		raises: fallingBehind, within: 18 * time.Minute, never: critical,
	},
	{
		name: "a level backlog", replicas: 1, settings: oneSlot, play: levelBacklog.play,
		raises: fallingBehind, within: stallLimit, never: critical,
	},
	{
		name: "overload under a TTL", replicas: 1, settings: oneSlot, arguments: amqp.Table{"x-message-ttl": int64(240_000)},
		play: overload.play, raises: fallingBehind, within: stallLimit, never: critical,
	},
	{
		name: "overload under a length limit", replicas: 1, settings: oneSlot, arguments: amqp.Table{"x-max-length": int64(30)},
		play: overload.play, raises: fallingBehind, within: stallLimit, never: critical,
	},

	{name: "the active program hangs", arguments: singleActive, play: trickle.beside(world.Hangs), raises: notMoving, within: stallLimit},
	{
		name: "the active program of a classic queue hangs", arguments: classicSingleActive,
		play: trickle.beside(world.Hangs), raises: notMoving, within: stallLimit,
	},
	{
		name: "the active program hangs before three messages", arguments: singleActive,
		play: load{first: 3, length: stallLimit}.beside(world.Hangs), raises: notMoving, within: stallLimit,
	},
	{
		name: "requests keep timing out", replicas: 1, settings: retriesUnknown,
		play: load{reply: world.Reply{Hang: true}, first: 100, length: stallLimit}.play, raises: notMoving, within: stallLimit,
	},
	{
		name: "long requests keep timing out", replicas: 1, settings: []string{"FORWARD_TIMEOUT=3m", "FORWARD_BRAKE_AFTER=0", world.RetryUnknown},
		play: load{reply: world.Reply{Hang: true}, first: 100, length: 20 * time.Minute}.play, raises: notMoving, within: 20 * time.Minute,
	},
	{
		name: "503 to an ordered queue", replicas: 1, settings: ordered,
		play: load{reply: unavailable, first: 50, length: stallLimit}.play, raises: notMoving, within: stallLimit,
	},
	{name: "a forgotten consumer", play: trickle.beside(world.Hangs), raises: otherConsumer, within: 5 * time.Minute, never: critical},

	{name: "one bad message on an ordered queue", replicas: 1, settings: ordered, play: badHead, raises: []string{workLate}, never: critical},
	{
		name: "one bad message with long pauses on an ordered queue", replicas: 2, arguments: singleActive,
		settings: []string{"ORDERING=queue", "RETRY_BACKOFF=270s", world.RetryUnknown},
		play:     badHead, raises: []string{workLate}, never: critical,
	},

	{name: "an import that is published slowly", replicas: 1, settings: oneSlot, play: slowImport, never: critical, ends: true},
	{
		name: "an overload in bursts", replicas: 1, settings: oneSlot, play: overloadInBursts,
		raises: fallingBehind, within: stallLimit, never: critical,
	},
}

func after(delay time.Duration) world.Reply {
	return world.Reply{Status: http.StatusNoContent, Delay: delay}
}

// load is some messages at once, and then one after each gap, if there is a gap.
type load struct {
	reply  world.Reply
	first  int
	gap    time.Duration
	length time.Duration
}

func (l load) play(s *scene) {
	end := s.Elapsed() + l.length

	s.Handle(world.Always(l.reply))
	s.publish(l.first)
	if l.gap > 0 {
		s.publishSteadily(l.length, l.gap)
	}
	s.pass(end - s.Elapsed())
}

// beside plays the load with a replica that starts after another program.
func (l load) beside(perMessage time.Duration) func(*scene) {
	return func(s *scene) {
		s.StartOtherConsumer(1, perMessage)
		s.replicas = append(s.replicas, s.Start("second"))
		l.play(s)
	}
}

func badHead(s *scene) {
	s.Handle(func(r world.Request) world.Reply {
		if r.ID == "m-1" {
			return serverError
		}
		return success
	})

	s.publish(50)
	s.pass(25 * time.Minute)
	s.WantQueue(world.Queue, 0, 0)
}

func onePaused(s *scene) {
	s.replicas[0].SetPaused(true)
	smallBacklog.play(s)
}

func pauseAndCatchUp(s *scene) {
	s.replicas[0].SetPaused(true)
	anImport.play(s)

	s.replicas[0].SetPaused(false)
	s.publishSteadily(stallLimit, time.Minute)
}

func slowImport(s *scene) {
	load{reply: slow, gap: 4 * time.Second, length: 12 * time.Minute}.play(s)
	s.pass(7 * time.Minute)
}

func restartsDuringImport(s *scene) {
	s.Handle(world.Always(slow))
	s.publish(200)

	for i, old := range s.replicas {
		s.pass(5 * time.Minute)
		old.Stop()
		s.replicas[i] = s.Start(old.Name + "-new")
	}
	s.pass(time.Minute)
}

func bursts(s *scene) {
	for range 15 {
		load{reply: after(5 * time.Second), first: 11, length: time.Minute}.play(s)
	}
}

func longRequests(s *scene) {
	s.pass(16 * time.Minute)
	load{reply: after(8 * time.Minute), first: 40, length: 25 * time.Minute}.play(s)
}

func jobs(s *scene) {
	s.Handle(world.Always(world.Accept))
	s.publish(60)

	finished := 0
	for range 4 {
		s.pass(20 * time.Minute)

		for _, request := range s.Requests()[finished:] {
			s.JobOf(request).WantReport("done", http.StatusNoContent)
			finished++
		}
	}

	ready, _ := s.Broker.Count(world.Queue)
	s.Want("jobs have finished, and a backlog is left", finished > 0 && ready > 0, true)
}

// overloadInBursts lets the count fall most of the time.
func overloadInBursts(s *scene) {
	for range 5 {
		load{reply: slow, first: 30, length: 3 * time.Minute}.play(s)
	}
}
