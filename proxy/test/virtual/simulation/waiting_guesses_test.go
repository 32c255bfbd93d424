package simulation

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/test/kit/fakebroker"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/world"
)

// These tests mislead the mechanisms other than the brake that can hold a queue on a guess. Package scripted bounds
// three more:
//   - a misrouted probe, in TestAProbeThatLiesIsDroppedAfterOneTrial;
//   - the wait for memory, in TestLargeMessagesThatWaitMakeRoom and TestSmallMessagesPassOneThatWaitsForMemory;
//   - the replacement of a consumer that seems lost, in TestConsumerThatTheBrokerForgotIsReplaced.

const (
	promptly       = 5 * time.Second
	withManagement = "RABBITMQ_MANAGEMENT_URL=http://" + world.ManagementAddress
)

// guess is a false sign of trouble, and the longest wait of the good messages that follow it.
type guess struct {
	name     string
	settings string
	bound    time.Duration
}

// run calls mislead, which starts the replicas, and then checks the waiting property.
func (g guess) run(t *testing.T, mislead func(*day)) {
	for _, policy := range sample(randomFor(t, g.name), withDefaults, withRetry) {
		g.runUnder(t, policy, mislead)
	}
}

// runUnder has this policy, unless the settings name another.
func (g guess) runUnder(t *testing.T, policy mode, mislead func(*day)) {
	options := world.Options{Environ: append(policy.settings(), strings.Fields(g.settings)...)}

	random := randomFor(t, g)
	for _, replicas := range sample(random, 1, 2) {
		for _, good := range sample(random, backlog, traffic{count: 8, gap: 10 * time.Second}) {
			runDay(t, fmt.Sprintf("%s, %v %s", g.name, good, policy), replicas, options, func(d *day) {
				mislead(d)
				d.publishGood(good)
				d.wantWaitsWithin(g.bound)
			})
		}
	}
}

// answerBad gives the bad messages a reply that no flaw describes.
func (d *day) answerBad(reply world.Reply) {
	d.Handle(func(r world.Request) world.Reply {
		if strings.HasPrefix(r.ID, "bad") {
			return reply
		}
		return d.answer(r)
	})
}

// Apache serves the health path from a file, and answers 503 for each message that kills its worker.
func TestWaitingInAPresumedOutage(t *testing.T) {
	const settings = "FORWARD_ON_UNKNOWN=deadletter FORWARD_HEALTH_PATH=/health"

	file := world.Reply{Header: http.Header{"Server": {"Apache"}, "Etag": {`"2-5f3a"`}}, Body: "ok"}
	crash := world.Reply{
		Status: http.StatusServiceUnavailable,
		Header: http.Header{"Server": {"Apache"}},
		Body: "<title>503 Service Unavailable</title>\n<p>The server is temporarily unable to service your\n" +
			"request due to maintenance downtime or capacity\nproblems.</p>\n",
	}

	for bad, bound := range map[int]time.Duration{1: 10 * time.Second, 2: 70 * time.Second, 7: 19 * time.Minute} {
		guess{fmt.Sprint(bad, " crashes"), settings, bound}.run(t, func(d *day) {
			d.HandleGet(world.Always(file))
			d.answerBad(crash)
			d.meetBad(0, afterSuccess)

			for range bad {
				d.publish("bad", 1)
				time.Sleep(100 * time.Millisecond)
			}
		})
	}
}

func TestWaitingBehindUnlistedSuccesses(t *testing.T) {
	guess{"no health path", "FORWARD_STATUS_DONE=204", promptly}.run(t, func(d *day) {
		d.failWith(badMessages("200"))
		d.meetBad(7, afterSuccess)
	})
}

func TestWaitingBehindSignsOfAWrongPort(t *testing.T) {
	for name, reply := range map[string]world.Reply{
		"no answer":     {Drop: true},
		"like Redis":    {Raw: "-ERR unknown command\r\n"},
		"a TLS alert":   {Raw: "\x15\x03\x03\x00\x02\x02\x46"},
		"a TLS refusal": {Status: http.StatusBadRequest, Body: "Client sent an HTTP request to an HTTPS server."},
	} {
		guess{name: name, bound: promptly}.run(t, func(d *day) {
			d.answerBad(reply)
			d.meetBad(2, atStart) // a third would turn the brake on
		})
	}
}

func TestWaitingOnTheRamp(t *testing.T) {
	guess{name: "the first requests hang", bound: promptly}.run(t, func(d *day) {
		d.failWith(badMessages(hangs))
		d.meetBad(2, atStart)
	})
}

func TestWaitingBehindDoubtedLookups(t *testing.T) {
	const settings = "FORWARD_ON_UNKNOWN=lookup FORWARD_LOOKUP_URL=" + world.LookupURL

	for name, reply := range map[string]world.Reply{
		"like a login page": {Status: http.StatusOK},
		"like an outage":    {Status: http.StatusBadGateway},
	} {
		guess{name, settings, promptly}.run(t, func(d *day) {
			d.failWith(badMessages(breaks))
			d.meetBad(7, afterSuccess)
			d.HandleGet(world.Always(reply))
			time.Sleep(2 * time.Minute) // lookups begin after the requests' deadline

			isBad := func(r world.Request) bool { return strings.HasPrefix(r.ID, "bad") }
			d.Want("a message was looked up", slices.ContainsFunc(d.Gets(), isBad), true)
		})
	}
}

func TestWaitingAfterBatchesShrink(t *testing.T) {
	guess{"100 fail", "FORWARD_BATCH=20 " + world.RetryUnknown, promptly}.run(t, func(d *day) {
		d.failWith(badMessages("500"))
		d.Handle(d.answerEachEntry)
		d.meetBad(100, afterSuccess)
	})
}

// answerEachEntry answers a batch with a list, in which every message with a flaw has failed.
func (d *day) answerEachEntry(batch world.Request) world.Reply {
	var entries []struct {
		Key     string `json:"key"`
		Outcome string `json:"outcome"`
	}
	if err := json.Unmarshal([]byte(batch.Body), &entries); err != nil {
		d.t.Errorf("not a batch: %v", err)
	}

	for i, entry := range entries {
		reply := d.answer(world.Request{Body: entry.Key, At: batch.At})

		entries[i].Outcome = "fail"
		if reply.Status == http.StatusNoContent {
			entries[i].Outcome = "done"
		}
	}

	list, _ := json.Marshal(entries)
	return world.Reply{Body: string(list), Delay: serviceTime}
}

// Long retries fill the prefetch while no move to a wait queue is tried.
func TestWaitingAfterMovesWereSuspended(t *testing.T) {
	const settings = "RETRY_BACKOFF=5m"

	guess{"one failed move", settings, 15 * time.Second}.run(t, func(d *day) {
		waitQueue := broker.WaitQueue(world.Queue, 5*time.Minute).Queue
		must.Succeed(d.t, d.Broker.Declare(waitQueue, amqp.Table{"x-message-ttl": int64(1)}))
		d.failWith(badMessages("429"))
		d.meetBad(1, afterSuccess)
		time.Sleep(100 * time.Millisecond)

		d.Broker.Delete(waitQueue)
		d.publish("bad", 300)
	})

	guess{"a past alarm", settings, 15 * time.Second}.run(t, func(d *day) {
		d.failWith(badMessages("429"))
		d.meetBad(2, afterSuccess)
		time.Sleep(time.Second)

		d.Broker.SetAlarm(true)
		d.publish("bad", 300)
		time.Sleep(time.Minute)
		d.Broker.SetAlarm(false)
	})
}

// The replicas' node has hidden the queue for a while, as in an election, and is sound again.
func TestWaitingAfterANodeSeemedCutOff(t *testing.T) {
	const nodeAddress = "node:5672"
	const settings = "RABBITMQ_URL=amqp://guest:guest@" + nodeAddress + "," + world.BrokerAddress + "/"

	for name, hidden := range map[string]time.Duration{"suspected": 12 * time.Second, "left": 25 * time.Second} {
		guess{name, settings, promptly}.run(t, func(d *day) {
			node := d.Broker.NewNode()
			d.Net.Serve(nodeAddress, node.Serve)
			d.Net.Refuse(world.BrokerAddress, true)
			d.deploy()
			d.Net.Refuse(world.BrokerAddress, false)

			node.CutOff(fakebroker.Partition{})
			d.publish("warm", 1) // the other node counts it
			time.Sleep(hidden)
			d.Want("a replica has moved", len(d.Requests()) > 0, name == "left")
			node.Rejoin()
		})
	}
}

func TestWaitingForThePolicyGuard(t *testing.T) {
	guess{"a silent management API", withManagement, promptly}.run(t, func(d *day) {
		d.Net.Serve(world.ManagementAddress, func(conn net.Conn) {
			defer conn.Close()
			_, _ = io.Copy(io.Discard, conn)
		})
		d.deploy()
	})

	// The brake would hold too, because the dead-letter queue has a limit.
	guess{"dead letters under tied policies", withManagement + " FORWARD_BRAKE_AFTER=0", 20 * time.Second}.run(t, func(d *day) {
		for _, length := range []int{1000, 1} { // the broker applies the first
			name := fmt.Sprint("at-most-", length)
			definition := map[string]any{"max-length": length}
			d.Broker.SetPolicy(fakebroker.Policy{Name: name, Pattern: `\.dead$`, Definition: definition})
		}

		d.failWith(badMessages("422"))
		d.meetBad(30, afterSuccess)
		time.Sleep(time.Second)

		written, _ := d.Broker.Count(world.DeadLetterQueue)
		d.Want("the guard assumes the tight policy", written <= len(d.replicas), true)
	})
}
