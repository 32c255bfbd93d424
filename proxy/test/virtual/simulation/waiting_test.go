package simulation

import (
	"flag"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"rabbitonce/proxy/deadletters/redrive"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testseed"
	"rabbitonce/proxy/test/kit/world"
)

var allWaits = flag.Bool("simulation.waits", false, "run every case of the tests of waiting, instead of a sample")

// randomFor returns the generator that samples one row of a test's table. It does not depend on the order of the rows.
func randomFor(t *testing.T, row ...any) *rand.Rand {
	t.Helper()

	name := fnv.New64a()
	fmt.Fprint(name, t.Name(), row)
	return rand.New(rand.NewPCG(testseed.Get(t), name.Sum64()))
}

// sample returns the first value. With the build tag long it returns one at random, and with -simulation.waits all.
func sample[T any](random *rand.Rand, values ...T) []T {
	switch {
	case *allWaits:
		return values
	case isLongRun:
		return []T{pick(random, values...)}
	default:
		return values[:1]
	}
}

// rows returns the cases of a table. A quick run takes only the first: hours of retries are costly.
func rows[T any](table []T) []T {
	if isLongRun || *allWaits {
		return table
	}
	return table[:1]
}

var (
	quiet   = traffic{count: 15, gap: time.Minute}
	steady  = traffic{count: 120, gap: time.Second}
	backlog = traffic{count: 100}
)

// arrival is how bad messages meet the replicas.
type arrival string

const (
	afterSuccess  arrival = "after a success"
	atStart       arrival = "at a start"
	acrossRestart arrival = "across a restart"
	fromZero      arrival = "due at a start"
	redriven      arrival = "redriven"
)

// meetBad starts the replicas, and gives them n bad messages.
func (d *day) meetBad(n int, how arrival) {
	switch how {
	case atStart:
		d.publish("bad", n)
		d.deploy()

	case afterSuccess:
		d.deploy()
		d.warmUp()
		d.publish("bad", n)

	case acrossRestart:
		d.meetBad(n, afterSuccess)
		time.Sleep(30 * time.Second)
		d.deploy()

	case fromZero: // their last attempts are due
		d.deploy("FORWARD_BRAKE_AFTER=0")
		d.publish("bad", n)
		time.Sleep(4 * time.Minute)
		d.stop()
		time.Sleep(10 * time.Minute)
		d.deploy()

	case redriven:
		d.deploy("FORWARD_BRAKE_AFTER=0", "RETRY_MAX_AGE=100ms")
		d.publish("bad", n)
		time.Sleep(time.Minute)
		d.WantQueue(world.DeadLetterQueue, n, 0)
		d.deploy()
		_, err := d.Redrive(redrive.Options{Rate: 100})
		must.Succeed(d.t, err)
	}
}

// waitCase bounds the wait of good messages behind bad ones.
type waitCase struct {
	bad      int
	flaw     flaw
	arrival  arrival
	settings string
	bound    time.Duration
}

func (c waitCase) run(t *testing.T) {
	for _, policy := range sample(randomFor(t, c, "policy"), withDefaults, withRetry) {
		c.runUnder(t, policy)
	}
}

// runUnder has this policy, unless the flaw or the settings need another.
func (c waitCase) runUnder(t *testing.T, policy mode) {
	random := randomFor(t, c)
	for _, replicas := range sample(random, 1, 2) {
		for _, good := range sample(random, steady, quiet, backlog) {
			settings := slices.Concat(policy.settings(), c.flaw.retried(), strings.Fields(c.settings))
			name := fmt.Sprintf("%d x %s %s %s, %v", c.bad, c.flaw, c.arrival, settings, good)

			runDay(t, name, replicas, world.Options{Environ: settings}, func(d *day) {
				d.failWith(badMessages(c.flaw))
				d.meetBad(c.bad, c.arrival)
				d.publishGood(good)
				d.wantWaitsWithin(c.bound)
			})
		}
	}
}

func TestWaitingBehindPromptFailures(t *testing.T) {
	for _, c := range rows([]waitCase{
		{arrival: afterSuccess},
		{arrival: atStart},
		{arrival: acrossRestart},
		{arrival: fromZero},
		{arrival: redriven},
		{arrival: atStart, settings: "DEDUP_MODE=observe"},
		{arrival: atStart, settings: "DEDUP_MODE=observe DEDUP_ID_FROM=header:absent"},
	}) {
		c.bound = 5 * time.Second
		random := randomFor(t, c)
		for _, c.flaw = range sample[flaw](random, "500", "404", "409", "429") {
			for _, c.bad = range sample(random, 30, 3, 7, 300) {
				c.run(t)
			}
		}
	}
}

func TestWaitingBehindCostlyFailures(t *testing.T) {
	for _, c := range rows([]waitCase{
		{bad: 7, flaw: lacksID, arrival: afterSuccess, bound: 15 * time.Second},
		{bad: 30, flaw: "422", arrival: afterSuccess, bound: 15 * time.Second},
		{bad: 300, flaw: "422", arrival: afterSuccess, bound: 15 * time.Second},
		{bad: 300, flaw: lacksID, arrival: afterSuccess, bound: 15 * time.Second},
		{bad: 30, flaw: "415", arrival: afterSuccess, bound: 4 * time.Minute},
		{bad: 30, flaw: "422", arrival: atStart, bound: 4 * time.Minute},
		{bad: 30, flaw: breaks, arrival: afterSuccess, bound: 4 * time.Minute},
		{bad: 7, flaw: hangs, arrival: afterSuccess, bound: 125 * time.Second},
		{bad: 30, flaw: hangs, arrival: afterSuccess, bound: 12 * time.Minute},
		{bad: 7, flaw: "500", arrival: afterSuccess, settings: byCustomer, bound: 5 * time.Second},
		{bad: 30, flaw: "422", arrival: afterSuccess, settings: byCustomer, bound: 15 * time.Second},
	}) {
		c.run(t)
	}
}

func TestWaitingBesideMessagesThatCrashTheService(t *testing.T) {
	for _, bad := range sample(randomFor(t), 7, 30) {
		runDay(t, fmt.Sprint(bad), 1, retrying(crashes), func(d *day) {
			d.failWith(badMessages(crashes))
			d.meetBad(bad, afterSuccess)
			d.publishGood(steady)
			d.wantWaitsWithin(30 * time.Minute)
			time.Sleep(10 * time.Minute)

			for _, m := range d.Broker.Messages(world.DeadLetterQueue) {
				if !d.endedBesideNewCrash(m.ID) {
					d.WantText("a dead letter's ID", m.ID, "bad")
				}
			}
		})
	}
}

// endedBesideNewCrash reports whether a bad message's first request cut off the last request of this ID. Only repeats are kept
// apart, because nothing shows beforehand that a new message will crash the service.
func (d *day) endedBesideNewCrash(id string) bool {
	requests := d.Requests()

	var last world.Request
	for _, r := range requests {
		if r.ID == id {
			last = r
		}
	}

	return slices.ContainsFunc(requests, func(r world.Request) bool {
		isNewCrash := strings.HasPrefix(r.ID, "bad") && !r.Flagged
		isDuringLast := !r.At.Before(last.At) && !r.At.After(last.At.Add(serviceTime))
		return isNewCrash && isDuringLast
	})
}

// These answers look like an outage, and lead to a probe.
func TestWaitingBehindSignsOfAnOutage(t *testing.T) {
	const advised = "FORWARD_STATUS_DONE=204 FORWARD_HEALTH_PATH=/health"

	for _, c := range rows([]waitCase{
		{bad: 30, flaw: "503"},
		{bad: 7, flaw: "502"},
		{bad: 7, flaw: "504"},
		{bad: 7, flaw: breaks},
		{bad: 7, flaw: "502", settings: "FORWARD_ON_UNKNOWN=deadletter"},
		{bad: 30, flaw: "500", settings: advised},
		{bad: 30, flaw: "503", settings: advised},
		{bad: 7, flaw: "502", settings: advised},
		{bad: 7, flaw: "200", settings: advised},
	}) {
		c.arrival = afterSuccess
		c.bound = 5 * time.Second
		c.run(t)
	}
}

// One good message arrives in the midst of bad ones, and no other message releases the brake.
func TestWaitingAmongPoisonRetries(t *testing.T) {
	for _, c := range rows([]struct {
		name  string
		flaws []flaw
		bound time.Duration
	}{
		{"failed twice", []flaw{"500", "500"}, 6 * time.Minute},
		{"failed once", []flaw{"500"}, 15 * time.Second},
		{"deferred four times", []flaw{"429", "503", "409", "429"}, 3 * time.Minute}, // the steps of RETRY_BACKOFF
		{"cut off", []flaw{breaks}, 6 * time.Minute},
		{"cut off by a deploy", []flaw{hangs}, 6 * time.Minute},
	}) {
		random := randomFor(t, c.name)
		for _, replicas := range sample(random, 1, 2) {
			for _, bad := range sample(random, 30, 300) {
				runDay(t, fmt.Sprintf("%s among %d", c.name, bad), replicas, retrying(append(c.flaws, "500")...), func(d *day) {
					d.failWith(func(r world.Request) flaw {
						if strings.HasPrefix(r.ID, "good") && r.Earlier < len(c.flaws) {
							return c.flaws[r.Earlier]
						}
						return badMessages("500")(r)
					})

					d.meetBad(bad/2, afterSuccess)
					d.publish("good", 1)
					d.publish("bad", bad/2)
					time.Sleep(20 * time.Second)
					d.deploy()

					d.wantWaitsWithin(c.bound)
				})
			}
		}
	}
}

func TestWaitingAsTheServiceAsked(t *testing.T) {
	runDay(t, "after three failures", 1, retrying("500"), func(d *day) {
		failure := world.Reply{Status: http.StatusInternalServerError}
		deferral := world.Reply{Status: http.StatusTooManyRequests, Header: http.Header{"Retry-After": {"300"}}}
		d.Script("late", failure, failure, failure, deferral, world.Reply{})
		d.failWith(badMessages("500"))

		d.deploy()
		d.Publish("late")
		deferred := d.AwaitRequest("late", 4)
		time.Sleep(5 * time.Second) // only the copy in the wait queue says that the last answer was a deferral

		d.publish("bad", 30)
		d.deploy()

		d.WantDuration("the wait", d.AwaitRequest("late", 5).At.Sub(deferred.At), "300s..365s")
	})
}

func TestWaitingBesideABrokenReplica(t *testing.T) {
	for _, good := range sample(randomFor(t), steady, quiet, backlog) {
		runDay(t, good.String(), 2, retrying("500"), func(d *day) {
			d.deploy()
			d.warmUp()
			d.failWith(func(r world.Request) flaw {
				if r.Replica == "r1" {
					return "500"
				}
				return flawless
			})

			d.publishGood(good)
			d.wantWaitsWithin(3 * time.Minute) // before the brake, a message can meet that replica four times

			late := d.countWaitsAbove(5 * time.Second)
			d.t.Logf("%d messages were late", late)
			if good == steady && late > 20 {
				d.t.Error("more were late than the failures that turn the brake on")
			}
		})
	}
}

// The replica that met the bad messages has left the queue to the other, which now stops.
func TestWaitingAfterTheLastWorkingReplicaStops(t *testing.T) {
	runDay(t, "a braked one remains", 1, retrying("500"), func(d *day) {
		d.failWith(badMessages("500"))
		d.meetBad(3, atStart)
		time.Sleep(5 * time.Minute)
		d.publish("bad", 1)
		time.Sleep(time.Second)

		other := d.Start("other", "FORWARD_BRAKE_AFTER=0")
		time.Sleep(12 * time.Second)
		d.Want("consumers", d.Broker.Consumers(world.Queue), 1)
		other.Stop()

		d.publishGood(backlog)
		d.wantWaitsWithin(5 * time.Second)
	})
}
