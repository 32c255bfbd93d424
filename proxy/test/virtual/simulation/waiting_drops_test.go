package simulation

import (
	"strconv"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/world"
)

// These tests show when the brake lets go on a queue that drops messages, and when it does not. Each day fails if the
// broker has dropped a message.

func withTTL(ttl time.Duration) world.Options {
	return world.Options{Arguments: amqp.Table{"x-message-ttl": ttl.Milliseconds()}}
}

func (d *day) wantLetGo(want string) {
	d.t.Helper()

	brake := d.replicas[0].Status().Queues[0].Brake
	if brake == nil {
		d.t.Fatal("the status does not show the brake")
	}
	d.Want("why the brake has let go", string(brake.LetGo), want)
}

func (d *day) inWaitQueues() (count int) {
	for _, name := range d.Broker.Queues() {
		if strings.HasPrefix(name, world.Queue+".wait.") {
			ready, _ := d.Broker.Count(name)
			count += ready
		}
	}
	return count
}

func TestBrokenReleaseUnderATTL(t *testing.T) {
	for _, c := range rows([]struct{ ttl, letsGoAt time.Duration }{
		{ttl: 5 * time.Minute, letsGoAt: 150 * time.Second},
		{ttl: time.Hour, letsGoAt: 30 * time.Minute},
		{ttl: 3 * time.Hour, letsGoAt: 2 * time.Hour},
	}) {
		for _, replicas := range sample(randomFor(t, c), 1, 2) {
			runDay(t, c.ttl.String(), replicas, withTTL(c.ttl), func(d *day) {
				d.failWith(everyMessage("504"))
				d.publish("good", 100)
				d.deploy()

				d.Until(c.letsGoAt - 5*time.Second)
				d.wantLetGo("")
				deadLetters, _ := d.Broker.Count(world.DeadLetterQueue)
				d.Want("the brake has held messages back", deadLetters < 80, true)

				// A pause of the brake ends at a random time. What it has just passed over has a new TTL, and may be held again.
				d.Until(c.letsGoAt)
				passedOver := d.inWaitQueues()

				d.Until(c.letsGoAt + 20*time.Second)
				d.wantLetGo("expiry")
				deadLetters, _ = d.Broker.Count(world.DeadLetterQueue)
				d.Want("all other messages are dead letters", deadLetters >= 100-passedOver, true)

				d.Until(c.ttl + time.Minute)
			})
		}
	}
}

func TestBrokenReleaseUnderATTLKeepsItsRetriesHeld(t *testing.T) {
	runDay(t, "broken connections", 1, withTTL(2*time.Minute), func(d *day) {
		d.failWith(everyMessage(breaks))
		d.publish("good", 40)
		d.deploy(world.RetryUnknown)

		d.Until(4 * time.Minute)
		d.wantLetGo("expiry")
		d.WantQueue(world.DeadLetterQueue, 0, 0)
		d.Want("each message was sent, and few were sent again", len(d.Requests()) >= 40 && len(d.Requests()) < 50, true)

		d.failWith(everyMessage(flawless))
		d.wantWaitsWithin(15 * time.Minute)
	})
}

func TestBrokenReleaseThatLosesNothingRaisesNoWarningOfDrops(t *testing.T) {
	runDay(t, "a TTL of a minute", 1, withTTL(time.Minute), func(d *day) {
		d.failWith(everyMessage("422"))
		d.deploy()
		d.publishGood(traffic{count: 120, gap: time.Second})

		d.wantLetGo("expiry")
		d.Want("a stop may have cost messages", d.replicas[0].Status().Queues[0].Drops.Latest != nil, false)
	})
}

func TestBrokenReleaseNearALengthLimit(t *testing.T) {
	const bodySize = 1000

	for name, c := range map[string]struct {
		limit amqp.Table
		room  int // how many messages the brake may hold
	}{
		"messages":       {amqp.Table{"x-max-length": int64(1200)}, 200},
		"reject-publish": {amqp.Table{"x-max-length": int64(1200), "x-overflow": "reject-publish"}, 200},
		"bytes":          {amqp.Table{"x-max-length-bytes": int64(400 * bodySize)}, 200},
	} {
		runDay(t, name, 1, world.Options{Arguments: c.limit}, func(d *day) {
			publish := func(count int) {
				for range count {
					m := d.newMessage("good")
					m.Body = append(m.Body, strings.Repeat(" ", bodySize-len(m.Body))...)
					d.PublishTo(world.Queue, m)
					time.Sleep(100 * time.Millisecond)
				}
			}

			d.failWith(everyMessage("422"))
			d.deploy()

			publish(c.room - 50)
			d.wantLetGo("")
			d.wantDeadLettersBelow(10)

			publish(300)
			d.wantLetGo("length")
			ready, _ := d.Broker.Count(world.Queue)
			d.Want("the queue has stopped growing", ready <= c.room+10, true)
		})
	}
}

func TestBrokenReplicaKeepsItsBrakeBesideAHealthyOne(t *testing.T) {
	for name, options := range map[string]world.Options{
		"TTL":          withTTL(time.Minute),
		"length limit": {Arguments: amqp.Table{"x-max-length": int64(100)}},
	} {
		runDay(t, name, 2, options, func(d *day) {
			d.failWith(func(r world.Request) flaw {
				if r.Replica == "r1" {
					return "422"
				}
				return flawless
			})
			d.deploy()

			d.publishGood(traffic{count: 180, gap: time.Second})
			d.wantLetGo("")
			d.wantDeadLettersBelow(12)
		})
	}
}

func TestBrokenReplicaThatJoinsAHealthyOneKeepsItsBrake(t *testing.T) {
	runDay(t, "with a backlog", 1, world.Options{Arguments: amqp.Table{"x-max-length": int64(1000)}}, func(d *day) {
		d.failWith(func(r world.Request) flaw {
			if r.Replica == "canary" {
				return "422"
			}
			return flawless
		})
		d.deploy("FORWARD_RATE=20")
		time.Sleep(5 * time.Second)

		d.publish("good", 400)
		d.Start("canary")
		time.Sleep(15 * time.Second)
		d.wantDeadLettersBelow(10)
	})
}

func TestBrakeHoldsAFreshBacklogHoweverLongItHasBeenOn(t *testing.T) {
	runDay(t, "after a quiet time", 1, withTTL(2*time.Minute), func(d *day) {
		d.failWith(everyMessage("422"))
		d.meetBad(3, atStart)
		time.Sleep(70 * time.Second)

		d.publish("good", 100)
		time.Sleep(50 * time.Second)
		d.wantDeadLettersBelow(10)
	})

	runDay(t, "while a healthy replica restarts", 2, withTTL(2*time.Minute), func(d *day) {
		d.failWith(func(r world.Request) flaw {
			if r.Replica == "r1" {
				return "422"
			}
			return flawless
		})
		d.deploy()
		d.publishGood(traffic{count: 90, gap: time.Second})

		d.replicas[1].Stop()
		d.publish("good", 100)
		time.Sleep(20 * time.Second)
		d.wantDeadLettersBelow(10)
	})
}

func TestBrakeCountsAPauseTowardsTheTTL(t *testing.T) {
	runDay(t, "with a backlog", 1, withTTL(6*time.Minute), func(d *day) {
		d.failWith(everyMessage("422"))
		d.publish("good", 100)
		d.deploy()

		d.Until(30 * time.Second)
		d.replicas[0].SetPaused(true)
		d.Until(4 * time.Minute)
		d.replicas[0].SetPaused(false)

		time.Sleep(30 * time.Second)
		d.WantQueue(world.DeadLetterQueue, 100, 0)
	})
}

func TestBrakeOpensAllSlotsBeforeATTLEnds(t *testing.T) {
	options := withTTL(2 * time.Minute)
	options.Environ = []string{"FORWARD_CONCURRENCY=32", world.Fails500}

	runDay(t, "slow failures at a start", 1, options, func(d *day) {
		d.Handle(func(r world.Request) world.Reply {
			reply := d.answer(r)
			reply.Delay = 5 * time.Second
			return reply
		})

		d.failWith(badMessages("500"))
		d.publish("bad", 250)
		d.publish("good", 200)
		d.deploy("RETRY_BACKOFF=10m")
		d.wantWaitsWithin(3 * time.Minute)
	})
}

func TestBrakeHoldsMessagesThatDoNotExpireAfterOneThatDoes(t *testing.T) {
	runDay(t, "an expiration of a second", 1, world.Options{}, func(d *day) {
		d.deploy()
		shortLived := d.newMessage("good")
		shortLived.Expiration = "1000"
		d.PublishTo(world.Queue, shortLived)
		time.Sleep(time.Second)

		d.failWith(everyMessage("504"))
		d.publish("good", 200)
		time.Sleep(20 * time.Second)
		d.wantDeadLettersBelow(50)
	})
}

func TestBrakePassesOverNoCallThatMustExpire(t *testing.T) {
	runDay(t, "with reply_to", 1, world.Options{}, func(d *day) {
		d.failWith(everyMessage("422"))
		for range 30 {
			call := d.newMessage("good")
			call.ReplyTo = "caller"
			call.Expiration = "600000"
			d.PublishTo(world.Queue, call)
		}

		d.deploy()
		time.Sleep(2 * time.Minute)
		d.replicas[0].WantMetric(parkedDeliveries, 0)
	})
}

// Each learns only after some seconds that the other is braked too.
func TestBrokenReplicasDoNotRelyOnEachOther(t *testing.T) {
	for name, c := range map[string]struct {
		options world.Options
		traffic traffic
	}{
		"a small length limit": {world.Options{Arguments: amqp.Table{"x-max-length": int64(20)}}, traffic{600, 10 * time.Millisecond}},
		"a fast queue":         {world.Options{Arguments: amqp.Table{"x-max-length": int64(400)}}, traffic{1000, 4 * time.Millisecond}},
		"a short TTL":          {withTTL(time.Second), traffic{300, 20 * time.Millisecond}},
	} {
		runDay(t, name, 2, c.options, func(d *day) {
			d.deploy()
			d.warmUp()
			d.failWith(badMessages("422"))
			d.publish("bad", 4) // so that the dead-letter queue is ready
			time.Sleep(5 * time.Second)

			d.runOnAll("drain") // so that only the limit makes the brake let go
			d.runOnAll("drain", "--undo")
			time.Sleep(5 * time.Second)

			d.failWith(everyMessage("422"))
			d.publishGood(c.traffic)
			time.Sleep(10 * time.Second)
			d.WantQueue(world.DeadLetterQueue, 4+c.traffic.count, 0)
		})
	}
}

func TestBrokenReleaseIsBrakedAgainAfterOneShortLivedMessage(t *testing.T) {
	runDay(t, "an expiration of ten seconds", 1, world.Options{}, func(d *day) {
		d.failWith(everyMessage("504"))
		d.deploy()

		shortLived := d.newMessage("good")
		shortLived.Expiration = strconv.Itoa(10_000)
		d.PublishTo(world.Queue, shortLived)
		d.publish("good", 5)

		d.Until(10 * time.Second)
		d.wantLetGo("expiry")

		d.Until(6 * time.Minute)
		d.publish("good", 50)
		time.Sleep(time.Minute)
		d.wantLetGo("")
		d.wantDeadLettersBelow(12)
	})
}
