//go:build release

package alerts

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/status"
	"rabbitonce/proxy/test/kit/world"
)

// soundSetups need no action from anyone.
var soundSetups = []situation{
	{name: "a quiet night", replicas: 2, play: quietNight},
	{name: "a rolling deploy", replicas: 2, play: rollingDeploy},
	{name: "a backlog at full speed", replicas: 1, play: backlog},
	{name: "scheduled tasks", replicas: 2, play: scheduledTasks},

	{
		name: "a standby beside a small backlog", replicas: 2, settings: oneSlot, arguments: singleActive,
		play: smallBacklog.play,
	},
	{
		name: "a standby of a classic queue", replicas: 2, settings: oneSlot, arguments: classicSingleActive,
		play: anImport.play,
	},
	{name: "a standby of an ordered queue", replicas: 2, settings: orderedWithAPI, arguments: singleActive, play: anImport.play},
	{name: "a standby beside a healthy program", arguments: singleActive, play: levelBacklog.beside(19 * time.Second)},
	{name: "one replica is paused", replicas: 2, settings: oneSlot, play: onePaused, pauses: true},
	{name: "a pause and the catch-up", replicas: 1, settings: oneSlot, play: pauseAndCatchUp, pauses: true},
	{name: "draining under a rate", replicas: 1, settings: lowRate, play: anImport.play},
	{name: "restarts during an import", replicas: 3, settings: oneSlot, play: restartsDuringImport},
	{name: "a burst each minute", replicas: 1, settings: oneSlot, play: bursts},
	{
		name: "requests of 50 seconds", replicas: 1,
		play: load{reply: after(50 * time.Second), first: 120, length: stallLimit}.play,
	},
	{
		name: "requests of 8 minutes after a quiet time", replicas: 1, settings: longTimeout,
		play: longRequests,
	},
	{name: "jobs of 20 minutes", replicas: 1, settings: longJobs, play: jobs},

	{name: "steady jobs", replicas: 1, settings: longJobs, play: steadyJobs},
	{name: "three rolling replicas", replicas: 3, play: rollingDeploy},
	{name: "autoscaling", replicas: 1, settings: oneSlot, play: autoscaling},
	{name: "a paused standby", replicas: 2, settings: oneSlot, arguments: singleActive, play: onePaused, pauses: true},
	{name: "observe mode", replicas: 1, settings: []string{"DEDUP_MODE=observe"}, play: trickle.play},
	{name: "messages without an ID, by choice", replicas: 1, settings: []string{"DEDUP_ON_MISSING_ID=forward"}, play: withoutIDs},
	{name: "a # in a body", replicas: 1, settings: []string{`FORWARD_BODY=json:{"subject":"Order # {id}"}`}, play: trickle.play},
	{name: "a resend after a reconnect", replicas: 1, play: republish(200, 2)},
	{name: "open orders every 5 minutes", replicas: 1, play: republish(150, 4)},
	{name: "a start on a backlog of long requests", settings: longTimeout, play: startOnBacklog(after(7 * time.Minute))},
	{name: "a start on a backlog of jobs", settings: longJobs, play: startOnBacklog(world.Accept)},
	{name: "a search after a purge", settings: searching, play: searchThat(purged)},
	{name: "a search during maintenance", settings: searching, play: searchThat(inMaintenance)},
	{name: "eight requests of 45 seconds", replicas: 1, play: load{reply: after(45 * time.Second), first: 8, length: 5 * time.Minute}.play},
	{
		name: "eight requests of 7 minutes", replicas: 1, settings: longTimeout,
		play: load{reply: after(7 * time.Minute), first: 8, length: 22 * time.Minute}.play,
	},
	{name: "an import that is published for 7 minutes", replicas: 1, settings: oneSlot, play: fastImport(7 * time.Minute)},
	{name: "an import that is published for 8 minutes", replicas: 1, settings: oneSlot, play: fastImport(8 * time.Minute)},
	{name: "callers that disconnect", replicas: 1, settings: []string{"REPLY_TO=replies.*", "FORWARD_STATUS_DONE=201"}, play: callers},
	{name: "a TTL that is never reached", arguments: limitedBy("x-message-ttl", 300_000), play: pauseWithinTTL, pauses: true},
	{
		name: "a queue of length 1 that is always full", settings: []string{"FORWARD_CONCURRENCY=1", "PREFETCH=1"},
		arguments: limitedBy("x-max-length", 1), play: alwaysFull, pauses: true,
	},
}

// Without the management API, an ordered queue warns at its start that its delivery limit is unchecked.
var orderedWithAPI = []string{"ORDERING=queue", world.RetryUnknown, "RABBITMQ_MANAGEMENT_URL=http://" + world.ManagementAddress}

var longTimeout = []string{"FORWARD_TIMEOUT=10m"}

func TestSoundSetupsGetNoWarningAnywhere(t *testing.T) {
	setups := slices.Concat(soundSetups, soundReplicas, soundRetries)
	for i := range setups {
		setups[i].settings = append([]string{world.SeekManagement}, setups[i].settings...)
		setups[i].sound = true
		setups[i].never = anyAlert
	}

	playThroughRules(t, setups)
}

// wantGreenPages looks at each replica that has had a second to connect. The log covers the time between two looks.
func (s *scene) wantGreenPages() {
	for _, replica := range s.replicas {
		process, queues := replica.Snapshots()
		if time.Since(process.Started) < time.Second {
			continue
		}

		for _, notice := range queues[0].Notices() {
			isWantedPause := s.situation.pauses && notice.Name == "paused"
			if notice.Severity > status.SeverityInfo && !isWantedPause {
				s.t.Errorf("at %v, the page of %s says: %s", s.Elapsed(), replica.Name, notice.What)
			}
		}
	}
}

func (s *scene) wantNoWarning() {
	for _, line := range slices.Concat(s.Logged("", "level=WARN"), s.Logged("", "level=ERROR")) {
		isAboutSimulatedStore := strings.Contains(line.Message, "keeps claims in this process only")
		if !isAboutSimulatedStore && line.Replica != s.lost {
			s.t.Errorf("the log says: %v", line)
		}
	}
}

func steadyJobs(s *scene) {
	s.Handle(world.Always(world.Accept))

	for i := range 8 {
		s.publish(1)
		s.pass(2 * time.Minute)
		s.JobOf(s.Requests()[i]).WantReport("done", http.StatusNoContent)
	}
}

func autoscaling(s *scene) {
	load{reply: slow, first: 80, length: 3 * time.Minute}.play(s)

	s.replicas = append(s.replicas, s.Start("second"), s.Start("third"))
	s.pass(10 * time.Minute)

	for _, added := range s.replicas[1:] {
		added.Stop()
	}
	s.replicas = s.replicas[:1]
	s.publishSteadily(5*time.Minute, time.Minute)
	s.WantSettled()
}

func withoutIDs(s *scene) {
	s.Publish("", "", "")
	s.pass(2 * time.Minute)
	s.WantLogged(1, "", "notice=missing-id-chosen")
}

// republish publishes the same messages every 5 minutes.
func republish(messages, times int) func(*scene) {
	return func(s *scene) {
		for range times {
			s.Publish(world.IDs("order", messages)...)
			s.pass(5 * time.Minute)
		}
		s.WantLogged(1, "skipped as duplicates", "level=INFO")
	}
}

func startOnBacklog(reply world.Reply) func(*scene) {
	return func(s *scene) {
		s.Handle(world.Always(reply))
		s.publish(40)

		s.replicas = append(s.replicas, s.Start("first"))
		s.pass(9 * time.Minute)
	}
}

// fastImport is published at ten times the capacity, and then drains.
func fastImport(length time.Duration) func(*scene) {
	return func(s *scene) {
		load{reply: slow, gap: 2 * time.Second, length: length}.play(s)
		s.pass(10 * time.Minute)
	}
}

// callers makes 165 calls, of which 15 have lost their reply queue.
func callers(s *scene) {
	s.Declare("replies.present", nil)
	s.Handle(world.Always(world.Reply{Status: http.StatusCreated, Body: "receipt"}))

	for i := range 165 {
		call := world.Message(fmt.Sprint("call-", i))
		call.ReplyTo = "replies.present"
		if i%11 == 0 {
			call.ReplyTo = "replies.deleted"
		}

		s.PublishTo(world.Queue, call)
		s.pass(time.Second)
	}
	s.replicas[0].WantMetric(`rabbitonce_replies_total{result="gone"}`, 15)
}

const droppedQueue = "dropped"

// limitedBy returns the arguments of a queue that passes what exceeds its limit on to droppedQueue.
func limitedBy(key string, limit int64) amqp.Table {
	return amqp.Table{key: limit, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": droppedQueue}
}

func (s *scene) startWithDroppedQueue() *world.Replica {
	s.Declare(droppedQueue, nil)
	s.replicas = append(s.replicas, s.Start("first"))
	s.pass(time.Second)
	return s.replicas[0]
}

// pauseWithinTTL pauses twice under a TTL of 5 minutes: for 4 minutes with traffic, and for longer without any.
func pauseWithinTTL(s *scene) {
	replica := s.startWithDroppedQueue()

	replica.SetPaused(true)
	s.publishSteadily(4*time.Minute, 10*time.Second)
	replica.SetPaused(false)
	s.pass(time.Minute)

	replica.SetPaused(true)
	s.pass(7 * time.Minute)
	replica.SetPaused(false)
	s.pass(time.Minute)

	s.WantQueue(droppedQueue, 0, 0)
}

// alwaysFull publishes a state more often than the service takes one, also during a pause.
func alwaysFull(s *scene) {
	s.Handle(world.Always(world.Reply{Status: http.StatusNoContent, Delay: 7 * time.Second}))
	replica := s.startWithDroppedQueue()

	s.publishSteadily(2*time.Minute, time.Second)
	replica.SetPaused(true)
	s.publishSteadily(2*time.Minute, time.Second)
	replica.SetPaused(false)
	s.publishSteadily(2*time.Minute, time.Second)

	s.Want("most states were replaced", len(s.Broker.Messages(droppedQueue)) > s.published/2, true)
}
