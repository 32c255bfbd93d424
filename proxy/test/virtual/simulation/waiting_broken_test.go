//go:build long

package simulation

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/fakebroker"
	"rabbitonce/proxy/test/kit/world"
)

// These tests hold the other side of the waiting property: what the brake lets through when everything fails.

func TestBrokenFromTheStart(t *testing.T) {
	for _, f := range []flaw{"500", "504", breaks, hangs} {
		random := randomFor(t, f)
		for _, replicas := range sample(random, 1, 2) {
			for _, retries := range sample(random, 0, 30) {
				runDay(t, fmt.Sprintf("%s with %d last attempts due", f, retries), replicas, retrying("500", f), func(d *day) {
					d.failWith(everyMessage("500"))
					d.meetBad(retries, fromZero)
					d.failWith(everyMessage(f))

					d.publishGood(traffic{count: 20, gap: 29900 * time.Millisecond})
					d.wantDeadLettersBelow(9*replicas + 1)
				})
			}
		}
	}
}

func TestBrokenForTwoHours(t *testing.T) {
	random := randomFor(t)
	traffics := sample(random,
		traffic{count: 10}, traffic{count: 12}, traffic{count: 30},
		traffic{count: 12, gap: 10 * time.Minute}, traffic{count: 24, gap: 5 * time.Minute},
	)
	if *allWaits {
		traffics = append(traffics, traffic{count: 120, gap: time.Minute}, traffic{count: 1000})
	}

	for _, good := range traffics {
		for _, how := range sample(random, atStart, afterSuccess) {
			runDay(t, fmt.Sprintf("%v %s", good, how), 1, retrying("500"), func(d *day) {
				d.meetBad(0, how)
				d.failWith(everyMessage("500"))

				d.publishGood(good)
				d.Until(2 * time.Hour)
				d.wantDeadLettersBelow(10)
			})
		}
	}
}

// Held retries circle through a wait queue. That must lose none, and a repair must let all of them succeed.
func TestBrokenUnderLimits(t *testing.T) {
	for name, c := range map[string]struct {
		arguments amqp.Table
		settings  string
		version   string // for order, the consumer timeout must close the channel
		prepare   func(*day)
		letsGo    bool // the brake does not limit the dead letters
	}{
		"message TTL":          {arguments: amqp.Table{"x-message-ttl": int64(10_000)}},
		"length limit":         {arguments: amqp.Table{"x-max-length": int64(20)}, letsGo: true},
		"distant length limit": {arguments: amqp.Table{"x-max-length": int64(10_000)}},
		"delivery limit":       {arguments: amqp.Table{"x-delivery-limit": int64(2)}},
		"RETRY_MAX_AGE":        {settings: "RETRY_MAX_AGE=5m"},
		"ORDERING":             {settings: byCustomer, version: "4.0.5"},
		"no wait queues":       {prepare: forbidWaitQueues, settings: "RETRY_MAX_ATTEMPTS=20"},
	} {
		options := world.Options{
			Broker:    fakebroker.Options{Version: cmp.Or(c.version, "4.3.6")},
			Arguments: c.arguments,
			Environ:   append(strings.Fields(c.settings), world.Fails500),
		}
		for _, replicas := range sample(randomFor(t, name), 1, 2) {
			runDay(t, name, replicas, options, func(d *day) {
				if c.prepare != nil {
					c.prepare(d)
				}
				d.failWith(everyMessage("500"))
				d.deploy()
				d.publish("good", 20)
				time.Sleep(35 * time.Minute) // past the broker's consumer timeout
				if !c.letsGo {
					d.wantDeadLettersBelow(10 * replicas)
				}

				d.failWith(everyMessage(flawless))
				time.Sleep(15 * time.Minute)
				_, unsuccessful := d.longestWait()
				d.WantQueue(world.DeadLetterQueue, unsuccessful, 0)
				d.WantSettled()
			})
		}
	}
}

// forbidWaitQueues makes every move and dead letter fail, by taking the right to the default exchange.
func forbidWaitQueues(d *day) { d.Broker.ForbidWriting("") }

func TestBrokenQueueWithATTLKeepsHeldRetriesUnacked(t *testing.T) {
	options := world.Options{Arguments: amqp.Table{"x-message-ttl": int64(3_600_000)}}

	runDay(t, "unknown outcomes", 1, options, func(d *day) {
		d.failWith(everyMessage(breaks))
		d.deploy(world.RetryUnknown, "RETRY_HOLD=5m") // only the brake could move a retry
		d.publish("good", 4)

		for range 24 {
			time.Sleep(10 * time.Second)
			d.WantQueue(world.Queue, 0, 4)
		}
	})
}

// Passing over messages must not try more of them, and must lose none.
func TestBrokenReleaseThatLeavesABacklogInDoubt(t *testing.T) {
	for _, replicas := range sample(randomFor(t), 1, 2) {
		runDay(t, "504 from the start", replicas, world.Options{}, func(d *day) {
			d.failWith(everyMessage("504"))
			d.publish("good", 200)
			d.deploy()

			d.Until(10 * time.Minute)
			d.wantDeadLettersBelow(9*replicas + 1)
			d.Until(2 * time.Hour)
			d.wantDeadLettersBelow(34 * replicas) // one for each pause

			d.failWith(everyMessage(flawless))
			d.deploy()
			time.Sleep(2 * time.Minute)
			_, unsuccessful := d.longestWait()
			d.WantQueue(world.DeadLetterQueue, unsuccessful, 0)
			d.Want("requests", len(d.Requests()), 200)
			d.WantSettled()
		})
	}
}
