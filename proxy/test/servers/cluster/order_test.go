//go:build cluster

package cluster

import (
	"fmt"
	"slices"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/status"
	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

var (
	anyConsumer  = amqp.Table{"x-delivery-limit": int64(-1)}
	singleActive = amqp.Table{"x-delivery-limit": int64(-1), "x-single-active-consumer": true}
)

const waitIsOver = "the broker's timeout for a lost consumer has passed"

func slowly(testkit.Received) testkit.Action { return testkit.Action{Delay: 150 * time.Millisecond} }

// deployOrdered starts a replica with ORDERING behind a load balancer.
func (s *clusterTest) deployOrdered(queue string, arguments amqp.Table, url string, policy fixture.Object) *deployment {
	s.Helper()
	d := s.deploy(queue, arguments, slowly)
	if policy != nil {
		s.setPolicy(queue, policy)
	}

	d.env["RABBITMQ_URL"] = url
	d.env["ORDERING"] = "queue"
	d.env["FORWARD_ON_UNKNOWN"] = "retry" // ORDERING refuses the default
	d.env["PREFETCH"] = "8"
	d.start()
	return d
}

// wantInOrder waits for the messages, and wants one request for each, in this order.
func (d *deployment) wantInOrder(ids []string) {
	d.Helper()
	d.Must(d.answered(d.Ctx, len(ids)))

	var got []string
	for _, entry := range d.service.Journal.Entries() {
		got = append(got, entry.Key)
	}
	if !slices.Equal(got, ids) {
		d.Fatalf("requests of %s:\n%v", d.queue, got)
	}
}

// longestPause returns the longest time between two requests from this one on.
func (d *deployment) longestPause(first int) (longest time.Duration) {
	entries := d.service.Journal.Entries()[first:]
	for i := 1; i < len(entries); i++ {
		longest = max(longest, entries[i].Began.Sub(entries[i-1].Ended))
	}
	return longest.Round(100 * time.Millisecond)
}

// Catches: later messages that overtake those of the lost consumer, also while the queue elects a leader, and counts as empty.
func testOrderInTenKills(t *testing.T) {
	s := newScene(t, 40*time.Minute)
	balancer, url := s.balancer(s.nodes[0])

	advised := fixture.Object{"consumer-disconnected-timeout": 5000}
	deployments := []*deployment{
		s.deployOrdered("kills", anyConsumer, url, advised),
		s.deployOrdered("kills-single-active", singleActive, url, advised),
	}

	var ids []string
	publish := func(n int) {
		added := numbered("order", len(ids), n)
		ids = append(ids, added...)
		for _, d := range deployments {
			d.send(added...)
		}
	}

	for kill := range 10 {
		victim, next := s.nodes[kill%3], s.nodes[(kill+1)%3]
		leader := []*testkit.Broker{victim, next}[kill%2]
		for _, d := range deployments {
			s.lead(leader, d.queue)
		}

		first := len(ids)
		publish([]int{24, 24, 7, 7}[kill%4]) // more than the prefetch, or fewer
		for _, d := range deployments {
			d.begun(map[string]int{ids[first]: 1})
		}

		balancer.Retarget(next.Addr)
		s.Must(victim.Kill())
		publish(6)

		for _, d := range deployments {
			d.wantInOrder(ids)
			t.Logf("measured: kill %d, with the leader: %t: %s paused for %v", kill+1, leader == victim, d.queue, d.longestPause(first))
		}
		s.Must(shared.Cluster.StartAll(s.Ctx))
	}

	for _, d := range deployments {
		d.awaitWarning("consumer", false)
	}
}

// Catches: a minute without progress that the status does not explain; a wait that a living consumer makes endless.
func testLostConsumers(t *testing.T) {
	const key = "consumer-disconnected-timeout"

	s := newScene(t, 10*time.Minute)
	victim := s.nodes[2]
	balancer, url := s.balancer(victim)

	plain := s.deployOrdered("lost", anyConsumer, url, nil)
	single := s.deployOrdered("lost-single-active", singleActive, url, nil)
	accompanied := s.deployOrdered("lost-accompanied", anyConsumer, url, fixture.Object{key: 5000})

	unordered := s.deploy("lost-unordered", nil, slowly)
	unordered.env["RABBITMQ_URL"] = url
	unordered.env["FORWARD_CONCURRENCY"] = "1"
	unordered.start()

	_, err := s.Dial(s.nodes[0].URL).Hold(s.Ctx, accompanied.queue, 0, false)
	s.Must(err)

	ids := numbered("order", 0, 60)
	for _, d := range []*deployment{plain, single, unordered} {
		d.send(ids...)
		d.begun(map[string]int{ids[0]: 1})
	}

	balancer.Retarget(s.nodes[1].Addr)
	s.Must(victim.Kill())
	killedAt := time.Now()

	// Beside a living consumer.
	_, err = accompanied.replica.Logs.Wait(s.Ctx, func(l testkit.LogLine) bool {
		return fixture.ContainsAll(l.Message(), []string{waitIsOver})
	})
	s.Must(err)
	s.logWait("with a timeout of 5 s, consuming beside a living consumer", killedAt)
	accompanied.awaitStatus("consuming", func(q status.Queue) bool { return q.Consumer.Up && len(q.HeldBy) == 0 })

	for _, d := range []*deployment{plain, single} {
		d.awaitStatus("held", func(q status.Queue) bool { return q.HeldBy["lost-consumer"] != "" })
		must.Contain(t, d.status().HeldBy["lost-consumer"], key)
		must.Contain(t, d.page(), "keeps the messages of a lost consumer", key)
	}
	unordered.awaitStatus("kept", func(q status.Queue) bool { return q.LostConsumer != "" })

	s.Must(unordered.answered(s.Ctx, len(ids)))
	s.logWait("the unordered queue has its messages back", killedAt)
	for _, d := range []*deployment{single, plain} {
		d.wantInOrder(ids)
		t.Logf("measured: with the default timeout, %s paused for %v", d.queue, d.longestPause(0))
	}

	// The broker counts the lost consumer until its node is back.
	plain.awaitWarning("the one that this replica lost", true)
	s.Must(victim.Start(s.Ctx))
	plain.awaitWarning("consumer", false)
	accompanied.awaitWarning("breaks ORDERING", true)
}

// Catches: a warning that an upgrade leaves behind, or a wait for a consumer that a clean stop has removed.
func testRollingRestart(t *testing.T) {
	s := newScene(t, 15*time.Minute)

	unordered := s.deploy("rolling", nil, nil)
	unordered.start()
	deployments := []*deployment{unordered, s.deployOrdered("rolling-ordered", anyConsumer, shared.Cluster.URL(), nil)}

	var trickles []*trickle
	for _, d := range deployments {
		d.declareDeadLetters()
		d.declareWaitQueue()
		trickles = append(trickles, d.startTrickle())
	}

	for _, node := range s.nodes {
		s.Must(node.Restart(s.Ctx))
		for _, d := range deployments {
			s.Must(d.answered(s.Ctx, len(d.service.Journal.Keys())+10))
		}
	}

	for i, d := range deployments {
		ids, confirmedAt := trickles[i].stop()
		s.Must(d.answered(s.Ctx, len(ids)))

		var longest time.Duration
		for j, id := range ids {
			requests := d.service.Journal.ByKey(id)
			d.once(id, requests)
			longest = max(longest, requests[0].Began.Sub(confirmedAt[j]))
		}
		t.Logf("measured: of %d messages of %s, the slowest waited %v", len(ids), d.queue, longest.Round(100*time.Millisecond))

		d.awaitStatus("without a warning", func(q status.Queue) bool {
			return q.Consumer.Up && q.LostConsumer == "" && len(q.HeldBy)+len(q.QueuesDown)+len(q.Warnings) == 0
		})
		d.awaitSoundCheck("member")
		must.Omit(t, d.replica.Logs.Text(), waitIsOver, "own-queue-down", "members")
	}
	deployments[1].wantInOrder(trickles[1].ids)
}

// trickle publishes a few messages a second, one at a time.
type trickle struct {
	stopping chan struct{}
	ended    chan struct{}

	// Read these after ended.
	ids         []string
	confirmedAt []time.Time
}

func (d *deployment) startTrickle() *trickle {
	tr := &trickle{stopping: make(chan struct{}), ended: make(chan struct{})}
	d.Cleanup(func() { <-tr.ended })

	go func() {
		defer close(tr.ended)

		publisher := &load{test: d.clusterTest}
		var client *testkit.Client
		defer func() {
			if client != nil {
				_ = client.Close()
			}
		}()

		for {
			select {
			case <-time.After(300 * time.Millisecond):
			case <-tr.stopping:
				return
			case <-d.Ctx.Done():
				return
			}

			id := fmt.Sprintf("order-%d", len(tr.ids))
			for !publisher.publish(&client, []amqp.Publishing{message(id)}) && d.Ctx.Err() == nil {
				testkit.Sleep(d.Ctx, 100*time.Millisecond)
			}
			tr.ids = append(tr.ids, id)
			tr.confirmedAt = append(tr.confirmedAt, time.Now())
		}
	}()
	return tr
}

func (tr *trickle) stop() (ids []string, confirmedAt []time.Time) {
	close(tr.stopping)
	<-tr.ended
	return tr.ids, tr.confirmedAt
}
