package simulation

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/world"
)

// These tests show that no rejection holds a queue for more than five minutes. waiting_holds_test.go has the exceptions.

const (
	longestHold = 5 * time.Minute
	mostLater   = 15 * time.Second // than with a plain consumer, besides that hold

	conflicts flaw = "conflict" // the message has the ID of a finished one

	afterDrain arrival = "after a drain"
)

// plainWaitBehind returns the longest wait of good messages behind a run of rejected ones, with plain consumers.
func plainWaitBehind(t *testing.T, bad, replicas int) time.Duration {
	plan := &comparison{trouble: invalidRun, bad: bad, flaw: "422"}
	plan.queue = teamQueue{version: "4.3.6", kind: "quorum", source: byArguments, priorities: []int{0}}
	plan.plan(randomFor(t), "bad", bad, 10*time.Second, 0)
	plan.plan(randomFor(t), "good", 20, 10*time.Second, 0)

	plain := newSide(t, &schedule{replicas: replicas, comparison: plan}, false)
	plain.playToPlainConsumers()

	wait, unfinished := plain.longestWait()
	plain.Want("messages that the plain consumer has not finished", unfinished, 0)
	t.Logf("the plain consumer's longest wait: %.1f s", wait.Seconds())
	return wait
}

// newDayUnder returns a day that can follow a plain consumer's in the same bubble.
func newDayUnder(t *testing.T, policy mode, replicas int) *day {
	w := world.New(t, quietly(world.Options{Environ: policy.settings()}))
	w.Declare(world.Queue, amqp.Table{"x-queue-type": "quorum"})

	const ordered = false
	return newDay(t, w, replicas, ordered)
}

// meetRejected gives replicas that have worked n messages with this flaw.
func (d *day) meetRejected(n int, f flaw, how arrival) {
	d.deploy()
	d.publish("warm", n)
	time.Sleep(time.Minute)

	switch how {
	case atStart:
		d.stop()
		defer d.deploy()
	case afterDrain:
		d.runOnAll("drain")
		defer d.runOnAll("drain", "--undo")
	}

	d.failWith(badMessages(f))
	for i := range n {
		m := d.newMessage("bad")
		if f == conflicts {
			m.MessageId = fmt.Sprint("warm-", i+1)
		}
		d.PublishTo(world.Queue, m)
	}
}

func (d *day) runOnAll(args ...string) {
	for _, replica := range d.replicas {
		d.Want("the exit code", replica.Command(args...).Code, 0)
	}
}

func TestWaitingBehindRejectionsBesideAPlainConsumer(t *testing.T) {
	const bad = 600

	for _, how := range rows([]arrival{atStart, afterDrain, afterSuccess}) {
		random := randomFor(t, how)
		for _, f := range sample(random, "422", "415", conflicts, lacksID) {
			for _, replicas := range sample(random, 1, 3) {
				for _, policy := range sample(random, withDefaults, withRetry) {
					inBubble(t, fmt.Sprintf("%s %s, %s, replicas %d", f, how, policy, replicas), func(t *testing.T) {
						bound := plainWaitBehind(t, bad, replicas) + mostLater
						if how != afterSuccess {
							bound += longestHold
						}

						d := newDayUnder(t, policy, replicas)
						d.meetRejected(bad, f, how)
						d.publish("good", 20)
						d.wantWaitsWithin(bound)

						time.Sleep(time.Minute)
						d.WantQueue(world.DeadLetterQueue, bad, 0)
						d.Close()
					})
				}
			}
		}
	}
}

// The bounds allow nothing for a plain consumer's own wait, which is hardly any: the retry has a rate.
func TestWaitingBehindRetriedDeadLettersAfterARestart(t *testing.T) {
	const bad = 200

	for _, f := range rows([]flaw{"422", "415", lacksID, conflicts}) {
		bound := mostLater
		if f == lacksID || f == conflicts { // nothing marks these as retried
			bound += longestHold
		}

		random := randomFor(t, f)
		for _, replicas := range sample(random, 1, 3) {
			for _, policy := range sample(random, withDefaults, withRetry) {
				runDay(t, fmt.Sprint(f, ", ", policy), replicas, world.Options{Environ: policy.settings()}, func(d *day) {
					d.complain = func(string, ...any) {} // of each retry
					d.meetRejected(bad, f, afterSuccess)
					time.Sleep(time.Minute)
					d.WantQueue(world.DeadLetterQueue, bad, 0)

					d.deploy()
					reason := d.Broker.Messages(world.DeadLetterQueue)[0].Headers["x-rabbitonce-reason"]
					d.run("dead-letters", "retry", world.Queue, "--reason", fmt.Sprint(reason))

					d.publishGood(traffic{count: 20, gap: time.Second})
					d.wantWaitsWithin(bound)

					// The good messages can pass at one replica before the hold ends at another.
					time.Sleep(longestHold + time.Minute)
					d.WantQueue(world.DeadLetterQueue, bad, 0)
				})
			}
		}
	}
}

// The brake moves a good message to the back of the queue with the bad ones around it.
func TestWaitingInsideARunOfRejectionsLastsForTheWholeRun(t *testing.T) {
	const bad = 600

	inBubble(t, "at a start", func(t *testing.T) {
		bound := longestHold + plainWaitBehind(t, bad, 1) + mostLater

		d := newDayUnder(t, withDefaults, 1)
		d.failWith(badMessages("422"))
		d.publish("bad", 10)
		d.publish("good", 1)
		d.meetBad(bad-10, atStart)

		d.wantWaitsWithin(bound)
		d.Close()
	})
}

func TestBrokenReleaseIsHeldForFiveMinutes(t *testing.T) {
	const good = 300

	for _, how := range rows([]arrival{atStart, afterDrain}) {
		runDay(t, string(how), 1, world.Options{}, func(d *day) {
			d.meetRejected(good, "422", how)

			time.Sleep(longestHold - 5*time.Second)
			d.wantLetGo("")
			d.WantText("the notice", d.notices()["brake"].Meanwhile, "five minutes at most")
			d.wantDeadLettersBelow(map[arrival]int{atStart: 10, afterDrain: 30}[how])

			time.Sleep(15 * time.Second)
			d.wantLetGo("invalid")
			d.WantQueue(world.DeadLetterQueue, good, 0)

			notice := d.notices()["brake"]
			d.WantText("the notice", notice.Meanwhile, "sent at full speed")
			d.Want("it claims a success", strings.Contains(notice.Meanwhile, "had a success"), false)

			d.Handle(world.Always(world.Reply{Status: http.StatusNoContent}))
			d.run("dead-letters", "retry", world.Queue, "--all")
			time.Sleep(5 * time.Second)
			d.WantQueue(world.DeadLetterQueue, 0, 0)
			d.WantSettled()
		})
	}
}

func TestBrokenBatchesPassWhateverRejectsThem(t *testing.T) {
	settings := append(withBatches.settings(), "FORWARD_STATUS_DONE=201", "FORWARD_STATUS_REJECT=200,400,422")

	for name, rejection := range map[string]world.Reply{
		"Delivery-Action":      {Status: http.StatusCreated, Header: http.Header{"Delivery-Action": {"reject"}}},
		"a 200 that is listed": {Status: http.StatusOK, Body: "<html>Please log in</html>"},
	} {
		runDay(t, name, 1, world.Options{Environ: settings}, func(d *day) {
			d.Handle(world.Always(world.Reply{Status: http.StatusCreated, Body: `[{"key":"first","outcome":"done"}]`}))
			d.deploy()
			d.Publish("first")
			time.Sleep(time.Second)
			d.WantSettled()

			d.Handle(world.Always(rejection))
			d.publishGood(traffic{count: 100, gap: 200 * time.Millisecond})

			time.Sleep(time.Second)
			d.wantLetGo("invalid")
			d.WantQueue(world.DeadLetterQueue, 100, 0)
		})
	}
}

func TestWaitingBehindRejectionsThatShareHealthChecksUnderARate(t *testing.T) {
	options := world.Options{Environ: []string{"FORWARD_RATE=10", "FORWARD_HEALTH_PATH=/health"}}

	runDay(t, "four workers", 1, options, func(d *day) {
		d.failWith(badMessages("400"))
		d.meetBad(300, afterSuccess)
		d.publish("good", 1)
		d.wantWaitsWithin(45 * time.Second) // a check for each would take 60
	})
}
