package simulation

import (
	"net/http"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/fakebroker"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/world"
)

// These tests show where the brake still holds a backlog, although the replica has had a success.

func TestBrokenReleaseAfterADrainIsHeld(t *testing.T) {
	slowSuccess := world.Reply{Status: http.StatusNoContent, Delay: 3 * time.Second}

	for name, deploy := range map[string]func(d *day, replaceService func()){
		"drain --undo": func(d *day, replaceService func()) {
			d.run("drain")
			replaceService()
			d.run("drain", "--undo")
		},
		"resume": func(d *day, replaceService func()) {
			d.run("drain")
			replaceService()
			d.run("resume", world.Queue)
		},
		"the preStop hook": func(d *day, replaceService func()) {
			must.Succeed(d.t, d.replicas[0].PreStop(d.t.Context()))
			replaceService()
			time.Sleep(2 * time.Minute) // until the hook's pause ends
		},
	} {
		runDay(t, name, 1, world.Options{}, func(d *day) {
			d.deploy()
			d.Script("in-flight", slowSuccess) // succeeds during the drain
			d.Publish("in-flight")
			time.Sleep(time.Second)

			deploy(d, func() {
				d.failWith(everyMessage("422"))
				d.publish("good", 300)
			})

			time.Sleep(20 * time.Second)
			d.wantLetGo("")
			d.wantDeadLettersBelow(50)
		})
	}
}

func TestBrokenServiceThatHasWorkedIsHeld(t *testing.T) {
	const afterLongPauses, afterShortPauses = 25, 85 // dead letters in a minute

	// The brake comes on at the 20th failure, and lets two more messages try in its first minute. The three other worker
	// slots may have begun a request by then.
	const untilBraked, trials, inFlight = 20, 2, 3
	const oneAttempt = "RETRY_MAX_ATTEMPTS=1 " + world.Fails500
	const doubts400 = "FORWARD_STATUS_REJECT=422 FORWARD_STATUS_UNKNOWN=400,504 " + world.RetryUnknown

	for name, c := range map[string]struct {
		settings    string
		flaw        flaw
		first       flaw // of the first message, if it differs
		deadLetters int  // fewer than these
	}{
		"a 400 that is not":       {flaw: "400", settings: "FORWARD_STATUS_REJECT=422", deadLetters: 1},
		"a 400 that may have run": {flaw: "400", settings: doubts400, deadLetters: 1},
		"504":                     {flaw: "504", deadLetters: untilBraked + trials + inFlight + 1},
		"504, one at a time":      {flaw: "504", settings: "FORWARD_CONCURRENCY=1", deadLetters: untilBraked + trials + 1},
		"500, with one attempt":   {flaw: "500", settings: oneAttempt, deadLetters: untilBraked + trials + inFlight + 1},
		"422 after one 504":       {flaw: "422", first: "504", deadLetters: afterLongPauses},
		"422 under ORDERING":      {flaw: "422", settings: byCustomer, deadLetters: afterShortPauses},
		"no ID under ORDERING":    {flaw: lacksID, settings: byCustomer, deadLetters: afterShortPauses},
	} {
		runDay(t, name, 1, world.Options{Environ: strings.Fields(c.settings)}, func(d *day) {
			d.deploy()
			d.warmUp()

			if c.first != flawless {
				d.failWith(everyMessage(c.first))
				d.publish("first", 1)
				time.Sleep(100 * time.Millisecond)
			}

			d.failWith(everyMessage(c.flaw))
			d.publish("good", 120)
			time.Sleep(time.Minute)

			d.wantLetGo("")
			d.wantDeadLettersBelow(c.deadLetters)
		})
	}
}

func TestWhereDeadLettersMayNotBeKeptRejectionsPassOnlyAfterASuccess(t *testing.T) {
	const rejects = "DEADLETTER_MODE=reject"
	const policy = world.RetryUnknown // that mode refuses the default
	const readsPolicies = "RABBITMQ_MANAGEMENT_URL=http://guest:guest@" + world.ManagementAddress
	rejectsTo := amqp.Table{"x-dead-letter-exchange": droppedExchange}

	for name, c := range map[string]struct {
		settings  []string
		arguments amqp.Table
		limits    definition // of the queues of dead letters
		letGo     string
	}{
		"a TTL":            {settings: []string{readsPolicies}, limits: definition{"message-ttl": int64(3_600_000)}},
		"a length limit":   {settings: []string{readsPolicies}, limits: definition{"max-length": int64(100_000)}},
		"a TTL of 30 days": {settings: []string{readsPolicies}, limits: definition{"message-ttl": int64(2_592_000_000)}, letGo: "invalid"},
		"no limit":         {settings: []string{readsPolicies}, letGo: "invalid"},
		"an unknown route": {settings: []string{rejects, policy, "RABBITMQ_MANAGEMENT_URL=off"}, arguments: rejectsTo},
		"a known route":    {settings: []string{rejects, policy, readsPolicies}, arguments: rejectsTo, letGo: "invalid"},
		"a known route, under a TTL": {
			settings: []string{rejects, policy, readsPolicies}, arguments: rejectsTo, limits: definition{"message-ttl": int64(3_600_000)},
		},
	} {
		for _, how := range []arrival{afterDrain, afterSuccess} {
			runDay(t, name+", "+string(how), 1, world.Options{Environ: c.settings, Arguments: c.arguments}, func(d *day) {
				d.Broker.DeclareExchange(droppedExchange, amqp.ExchangeFanout)
				d.Declare(droppedQueue, nil)
				d.Broker.Bind(droppedExchange, "", droppedQueue)
				if c.limits != nil {
					d.Broker.SetPolicy(fakebroker.Policy{Name: "team", Pattern: "dead$|dropped$", Definition: c.limits})
				}

				d.meetRejected(300, "422", how)
				time.Sleep(longestHold + 20*time.Second)

				isHeld := how == afterDrain && c.letGo == ""
				ready, _ := d.Broker.Count(world.Queue)
				notice := d.notices()["brake"].Meanwhile
				d.Want("the queue keeps its backlog", ready > 200, isHeld)
				d.Want("the notice says why", strings.Contains(notice, "their dead letters could be lost"), isHeld)
				d.Want("the notice promises an end", strings.Contains(notice, "five minutes at most"), false)
			})
		}
	}
}

func TestBrokenReplicaIsHeldForAMinuteAfterTheHealthyOneStops(t *testing.T) {
	for name, stop := range map[string]func(healthy *world.Replica){
		"a drain": func(healthy *world.Replica) { healthy.Command("drain") },
		"an exit": func(healthy *world.Replica) { healthy.Stop() },
	} {
		runDay(t, name, 2, world.Options{}, func(d *day) {
			d.deploy()
			d.publish("warm", 40)
			time.Sleep(5 * time.Second)

			d.failWith(func(r world.Request) flaw {
				if r.Replica == "r1" {
					return "422"
				}
				return flawless
			})
			d.publishGood(traffic{count: 200, gap: 100 * time.Millisecond})

			stop(d.replicas[1])
			d.publish("good", 300)
			time.Sleep(50 * time.Second)
			d.wantDeadLettersBelow(30)

			time.Sleep(25 * time.Second)
			d.WantQueue(world.Queue, 0, 0)
		})
	}
}

func TestBrokenReplicaThatHasWorkedIsHeldBesideAnotherConsumer(t *testing.T) {
	singleActive := world.Options{Arguments: amqp.Table{"x-single-active-consumer": true}}
	observes := world.Options{Environ: []string{string(observing)}}

	for name, c := range map[string]struct {
		options     world.Options
		replicas    int
		ownConsumer bool
	}{
		"two healthy replicas":  {replicas: 3},
		"under a TTL":           {replicas: 2, options: withTTL(10 * time.Minute)},
		"in observe mode":       {replicas: 2, options: observes},
		"a standby":             {replicas: 2, options: singleActive},
		"the team's own worker": {replicas: 1, ownConsumer: true},
		"that worker, observed": {replicas: 1, ownConsumer: true, options: observes},
	} {
		runDay(t, name, c.replicas, c.options, func(d *day) {
			if c.ownConsumer {
				d.StartOtherConsumer(4, serviceTime)
			}
			d.deploy()
			d.warmUp()

			hasWorked := d.Requests()[0].Replica
			d.failWith(func(r world.Request) flaw {
				if r.Replica == hasWorked {
					return "422"
				}
				return flawless
			})
			d.publish("good", 1500)

			time.Sleep(time.Minute)
			d.wantDeadLettersBelow(85)
			ready, _ := d.Broker.Count(world.Queue)
			d.Want("messages that the others have left", ready, 0)
			d.Want("the broken replica has made dead letters", len(d.Broker.Messages(world.DeadLetterQueue)) >= 20, true)
		})
	}
}

func TestBrokenReplicaIsHeldBesideAConsumerThatDoesNotCatchUp(t *testing.T) {
	runDay(t, "the team's own, which is slow", 1, world.Options{}, func(d *day) {
		d.StartOtherConsumer(4, 200*time.Millisecond)
		d.deploy()
		d.publish("warm", 30)
		time.Sleep(10 * time.Second)

		d.failWith(everyMessage("422"))
		d.publish("good", 300)
		d.publishGood(traffic{count: 300, gap: 180 * time.Millisecond})
		d.wantDeadLettersBelow(85)
	})

	underATTL := withTTL(24 * time.Hour)
	underATTL.Arguments["x-single-active-consumer"] = true

	runDay(t, "a standby that it cannot yield to", 2, underATTL, func(d *day) {
		d.deploy()
		d.warmUp()

		d.failWith(everyMessage("422"))
		d.publish("good", 300)
		time.Sleep(time.Minute)
		d.wantDeadLettersBelow(85)
	})
}

func TestBrokenReplicaIsHeldIfItIsBackFirstFromAnOutage(t *testing.T) {
	const otherService = "other-service:80"

	runDay(t, "the healthy one still waits for its service", 1, world.Options{}, func(d *day) {
		d.deploy()
		d.warmUp()

		d.ServeServiceAt(otherService)
		d.SetDown(otherService, true)
		d.Start("healthy", "FORWARD_URL=http://"+otherService+"/messages")
		time.Sleep(5 * time.Second)

		d.failWith(everyMessage("422"))
		d.publish("good", 300)
		time.Sleep(50 * time.Second)
		d.wantDeadLettersBelow(30)

		time.Sleep(20 * time.Second) // it is not waited for any longer
		d.WantQueue(world.DeadLetterQueue, 300, 0)
	})
}

func TestBrokenReleaseIsHeldAlthoughALookupFindsEarlierWork(t *testing.T) {
	options := world.Options{Environ: []string{"FORWARD_ON_UNKNOWN=lookup", "FORWARD_LOOKUP_URL=" + world.LookupURL}}

	for name, deploy := range map[string]func(*day){
		"a restart": func(d *day) { d.deploy() },
		"a drain": func(d *day) {
			d.run("drain")
			d.run("drain", "--undo")
		},
	} {
		runDay(t, name, 1, options, func(d *day) {
			d.deploy()
			d.warmUp()

			d.Script("cut-off", world.Reply{Drop: true})
			d.ScriptLookup("cut-off", world.Reply{Status: http.StatusOK})
			d.Publish("cut-off")
			time.Sleep(time.Second)

			d.failWith(everyMessage("422"))
			deploy(d)
			time.Sleep(2 * time.Minute)
			d.WantSettled()

			d.publish("good", 300)
			time.Sleep(time.Minute)
			d.wantDeadLettersBelow(85)
		})
	}
}
