package simulation

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/status"
	"rabbitonce/proxy/test/kit/world"
)

// These tests show that the brake lets go of invalid messages. waiting_holds_test.go shows where it does not.

func TestWaitingBehindInvalidMessagesBesideAPlainConsumer(t *testing.T) {
	const bad = 5000

	for _, c := range rows([]struct {
		name  string
		queue teamQueue
		mode  mode
	}{
		{name: "defaults"},
		{name: "a TTL", queue: teamQueue{ttl: 2 * time.Minute}},
		{name: "a length limit", queue: teamQueue{maxLength: 10_000, overflow: "drop-head"}},
		{name: "batches", mode: withBatches},
		{name: "observe mode", mode: observing},
	}) {
		for _, replicas := range sample(randomFor(t, c.name), 1, 3) {
			plan := &comparison{queue: c.queue, mode: c.mode, trouble: invalidRun, bad: bad, flaw: "422"}
			plan.queue.version = "4.3.6"
			plan.queue.kind = "quorum"
			plan.queue.source = byArguments
			plan.queue.priorities = []int{0}

			random := randomFor(t)
			plan.plan(random, "warm", 6, 3*time.Second, 100*time.Millisecond)
			plan.plan(random, "bad", bad, 10*time.Second, 0)
			plan.plan(random, "good", 20, 10*time.Second, 0)
			s := &schedule{replicas: replicas, environ: c.mode.settings(), comparison: plan}

			inBubble(t, fmt.Sprintf("%s, replicas %d", c.name, replicas), func(t *testing.T) {
				plain := newSide(t, s, false)
				plain.playToPlainConsumers()

				plainWait, unfinished := plain.longestWait()
				plain.Want("messages that the plain consumer has not finished", unfinished, 0)
				t.Logf("the plain consumer's longest wait: %.1f s", plainWait.Seconds())

				ours := newSide(t, s, false)
				ours.playToReplicas()
				ours.wantWaitsWithin(plainWait + mostLater)

				time.Sleep(time.Minute)
				ours.WantQueue(world.DeadLetterQueue, bad, 0)
				ours.Want("repeats", len(ours.problems), 0)
				ours.Close()
			})
		}
	}
}

func TestWaitingBehindMessagesThatYieldNoRequest(t *testing.T) {
	const failsOnBad = `FORWARD_BODY=jq:{order: (.order // error("missing"))}`

	runDay(t, "no ID", 1, world.Options{}, func(d *day) {
		d.failWith(badMessages(lacksID))
		d.meetBad(600, afterSuccess)
		time.Sleep(5 * time.Second)
		d.WantText("the remedy", d.notices()["brake"].Remedy.String(), "have no ID where DEDUP_ID_FROM looks")

		d.publish("bad", 600)
		d.publish("good", 20)
		d.wantWaitsWithin(5 * time.Second)
	})

	runDay(t, "a jq program fails", 1, world.Options{Environ: []string{failsOnBad}}, func(d *day) {
		d.Handle(world.Always(world.Reply{}))
		send := func(id, body string) { d.PublishTo(world.Queue, amqp.Publishing{MessageId: id, Body: []byte(body)}) }

		d.deploy()
		send("first", `{"order":1}`)
		time.Sleep(time.Second)

		for i := range 600 {
			send(fmt.Sprint("bad-", i), `{}`)
		}
		send("behind", `{"order":2}`)

		time.Sleep(5 * time.Second)
		d.WantOnce("first", "behind")
		d.WantQueue(world.DeadLetterQueue, 600, 0)
	})
}

func TestWaitingBehindRetriedDeadLettersThatAreStillInvalid(t *testing.T) {
	runDay(t, "beside live messages", 1, world.Options{}, func(d *day) {
		d.Handle(func(r world.Request) world.Reply {
			if strings.HasPrefix(r.ID, "bad") { // a day would take the second request for a repeat
				return world.Reply{Status: http.StatusUnprocessableEntity, Delay: serviceTime}
			}
			return d.answer(r)
		})

		d.meetBad(700, afterSuccess)
		d.publishGood(traffic{count: 10, gap: time.Second})

		retry := d.StartCommand(world.Call{Args: []string{"dead-letters", "retry", world.Queue, "--all"}})
		d.publishGood(traffic{count: 30, gap: time.Second})
		d.Want("the command's exit code", retry.Wait().Code, 0)

		d.wantWaitsWithin(10 * time.Second)
		d.Want("requests", len(d.Requests()), 6+2*700+40)
	})
}

func TestBrakeLetsGoAgainAfterADrainAndASuccess(t *testing.T) {
	runDay(t, "a sound release", 1, world.Options{}, func(d *day) {
		d.failWith(badMessages("422"))
		d.deploy()
		d.warmUp()

		d.run("drain")
		d.run("drain", "--undo")
		d.warmUp()

		d.publish("bad", 300)
		d.publish("good", 1)
		d.wantWaitsWithin(5 * time.Second)
	})
}

func TestBrakeThatLetsInvalidMessagesPassSaysSo(t *testing.T) {
	for name, c := range map[string]struct {
		options    world.Options
		expiration string
	}{
		"no limit":       {},
		"a TTL":          {options: withTTL(time.Minute)},
		"an expiration":  {expiration: "60000"},
		"a length limit": {options: world.Options{Arguments: amqp.Table{"x-max-length": int64(10_000)}}},
	} {
		runDay(t, name, 1, c.options, func(d *day) {
			d.deploy()
			d.warmUp()
			d.failWith(everyMessage("422"))

			for range 150 { // for longer than the TTL
				m := d.newMessage("good")
				m.Expiration = c.expiration
				d.PublishTo(world.Queue, m)
				time.Sleep(500 * time.Millisecond)
			}

			d.wantLetGo("invalid")
			notices := d.notices()
			d.Want("a warning of drops", notices["dropped"].What, "")

			notice := notices["brake"]
			d.WantText("what", notice.What, "are rejected")
			d.WantText("the details", notice.Said, "422")
			d.WantText("the remedy", notice.Remedy.String(), "rabbitonce dead-letters QUEUE")
			d.Want("severity", notice.Severity, status.SeverityWarning)
			d.Want("the details name a next attempt", strings.Contains(notice.Said, "next attempt"), false)
			d.Want("the remedy offers a pause", strings.Contains(notice.Remedy.String(), "pause"), false)
		})
	}
}

func TestBrokenServiceIsRepairedAsTheManualSays(t *testing.T) {
	runDay(t, "without a deploy", 2, world.Options{}, func(d *day) {
		d.deploy()
		d.warmUp()

		d.Handle(world.Always(world.Reply{Status: http.StatusUnprocessableEntity, Delay: serviceTime}))
		d.publishGood(traffic{count: 120, gap: 200 * time.Millisecond})
		d.wantLetGo("invalid")

		d.run("pause", world.Queue, "--all-replicas")
		time.Sleep(5 * time.Second)

		d.publish("good", 100)
		time.Sleep(time.Minute)
		d.WantQueue(world.DeadLetterQueue, 120, 0)

		d.Handle(d.answer)
		d.run("resume", world.Queue, "--all-replicas")
		d.run("dead-letters", "retry", world.Queue, "--all")

		d.wantWaitsWithin(3 * time.Minute)
		d.WantQueue(world.DeadLetterQueue, 0, 0)
	})
}

// The queue is never empty, but no message waits for as long as the TTL.
func TestBrakeThatWorksOffABacklogRaisesNoWarningOfDrops(t *testing.T) {
	runDay(t, "a slow service", 1, withTTL(time.Minute), func(d *day) {
		d.Handle(world.Always(world.Reply{Status: http.StatusUnprocessableEntity, Delay: 1800 * time.Millisecond}))
		d.deploy()
		d.publishGood(traffic{count: 360, gap: 500 * time.Millisecond})

		d.wantLetGo("expiry")
		ready, _ := d.Broker.Count(world.Queue)
		d.Want("the queue still has a backlog", ready > 0, true)
		d.Want("a warning of drops", d.notices()["dropped"].What, "")
	})
}

// run runs a command beside the first replica.
func (d *day) run(args ...string) {
	d.t.Helper()

	result := d.replicas[0].Command(args...)
	if result.Code != 0 {
		d.t.Fatalf("%v exits with %d: %s", args, result.Code, result.Stderr)
	}
}

// notices returns those of the first replica, by name.
func (d *day) notices() map[string]status.Notice {
	_, queues := d.replicas[0].PageSnapshots()

	byName := map[string]status.Notice{}
	for _, notice := range queues[0].Notices() {
		byName[notice.Name] = notice
	}
	return byName
}

func inBubble(t *testing.T, name string, test func(*testing.T)) {
	t.Run(name, func(t *testing.T) {
		t.Parallel()
		synctest.Test(t, test)
	})
}
