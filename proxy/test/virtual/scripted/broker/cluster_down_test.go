package broker

import (
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/admin/retrynow"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/policy"
	"rabbitonce/proxy/test/kit/fakebroker"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

const waitQueueOf30s = world.Queue + ".wait.30s"

func threeMembers(leader string, online ...string) fakebroker.Members {
	return fakebroker.Members{All: []string{"a", "b", "c"}, Online: online, Leader: leader}
}

// declareOnThreeNodes declares a wait queue, and a dead-letter queue with two messages. All queues have three members.
func declareOnThreeNodes(w *world.World) {
	w.Declare(waitQueueOf30s, broker.WaitArguments(world.Queue, 30*time.Second))
	w.Declare(world.DeadLetterQueue, amqp.Table{"x-delivery-limit": int64(-1)})
	w.PublishTo(world.DeadLetterQueue, world.Message("a"), world.Message("b"))

	for _, queue := range w.Broker.Queues() {
		w.Broker.SetMembers(queue, threeMembers("a", "a", "b", "c"))
	}
}

func TestOwnQueuesThatAreDownAreCalledDown(t *testing.T) {
	world.Run(t, onCluster(3, withAPI), func(t *testing.T, w *world.World) {
		serveNodes(w)
		declareOnThreeNodes(w)
		r := w.Start("first")
		time.Sleep(time.Minute)

		w.Broker.SetMembers(waitQueueOf30s, threeMembers("", "a"))
		w.Broker.SetMembers(world.DeadLetterQueue, threeMembers("", "a", "b"))
		time.Sleep(2 * time.Minute)

		w.WantText("notices", story.NoticesText(r), waitQueueOf30s+": 1 of its 3 member(s) are online", "orders.dead: it has no leader")
		story.WantWaitingLetters(w, r, 2)
		r.WantMetric(`rabbitonce_queue_down{affected_queue="orders.wait.30s"}`, 1)
		w.WantLogged(1, "", "notice=own-queue-down", "level=WARN")

		checked := w.Command("check")
		w.Want("exit code", checked.Code, 1)
		w.WantText("check", checked.Stdout, waitQueueOf30s+" is down", "orders.dead is down")
		must.Omit(t, checked.Stdout, "exists, 0 message(s)")

		w.Publish("good")
		time.Sleep(time.Second)
		w.WantOnce("good")

		declareOnThreeNodes(w)
		time.Sleep(16 * time.Second)
		r.WantState("consuming")
		time.Sleep(story.NoticeDebounce)
		w.WantLogged(1, story.NoticeEnded, "notice=own-queue-down")
	})
}

func TestAnElectionOrOneStoppedNodeCausesNoWarning(t *testing.T) {
	world.Run(t, onCluster(1, withAPI), func(t *testing.T, w *world.World) {
		serveNodes(w)
		declareOnThreeNodes(w)
		r := w.Start("first")

		for _, leader := range []string{"", "b"} {
			for _, queue := range w.Broker.Queues() {
				w.Broker.SetMembers(queue, threeMembers("b", "b", "c"))
			}
			w.Broker.SetMembers(waitQueueOf30s, threeMembers(leader, "b", "c"))
			time.Sleep(16 * time.Second)
		}

		time.Sleep(10 * time.Minute)
		r.WantState("consuming")
		w.WantLogged(1, "", "level=WARN")
		w.WantLogged(1, "dead letters are waiting", "level=WARN") // those of declareOnThreeNodes
	})
}

func TestALeaderWithoutAMajorityIsCalledDown(t *testing.T) {
	world.Run(t, onCluster(3, withAPI, "READY_REQUIRES=broker"), func(t *testing.T, w *world.World) {
		serveNodes(w)
		r := w.Start("first")
		w.Broker.SetMembers(world.Queue, threeMembers("a", "a"))

		time.Sleep(time.Minute)
		w.Want("why", r.Status().Queues[0].Consumer.Why, "queue-down")
		w.WantText("not ready", strings.Join(r.NotReady(), "\n"), "no majority")
		w.Want("exit code of check", w.Command("check").Code, 1)

		w.Broker.SetMembers(world.Queue, threeMembers("a", "a", "b"))
		time.Sleep(30 * time.Second)
		r.WantState("consuming")
	})
}

func TestAStartThatGetsNoAnswerShowsTheQueueAsDown(t *testing.T) {
	world.Run(t, onCluster(1), func(t *testing.T, w *world.World) {
		serveNodes(w)
		w.Broker.SetMembers(world.Queue, threeMembers("", "a"))
		r := w.Start("first")

		time.Sleep(11 * time.Second)
		w.Want("why", r.Status().Queues[0].Consumer.Why, "queue-down")

		w.Broker.SetMembers(world.Queue, threeMembers("a", "a", "b"))
		time.Sleep(time.Second)
		r.WantState("consuming")
	})
}

func TestOwnQueuesWithTooFewMembersAreReported(t *testing.T) {
	world.Run(t, onCluster(3, withAPI), func(t *testing.T, w *world.World) {
		serveNodes(w)
		declareOnThreeNodes(w)
		w.Broker.SetMembers(world.DeadLetterQueue, fakebroker.Members{All: []string{"b"}, Online: []string{"b"}, Leader: "b"})

		stopped := threeMembers("a", "a", "b", "c")
		stopped.Stopped = []string{"c"}
		w.Broker.SetMembers(waitQueueOf30s, stopped)

		r := w.Start("first")
		time.Sleep(time.Minute)

		want := []string{
			"orders.dead has 1 member(s), and orders has 3",
			`rabbitmq-queues grow a all --vhost-pattern '^/$' --queue-pattern '^orders\.dead$' --membership voter && rabbitmq-queues grow c `,
			"orders.wait.30s on c does not run",
			"rabbitmq-queues delete_member --vhost / -- orders.wait.30s c && rabbitmq-queues add_member ",
		}
		w.WantText("warnings", strings.Join(r.Status().Queues[0].Warnings, "\n"), want...)
		w.WantText("check", w.Command("check").Stdout, want...)
		r.WantMetric(`rabbitonce_queue_danger{key="members"}`, 1)

		declareOnThreeNodes(w)
		time.Sleep(16 * time.Second)
		w.Want("warnings afterwards", len(r.Status().Queues[0].Warnings), 0)
	})
}

func TestANodeThatIsCutOffHidesNoDeadLetters(t *testing.T) {
	world.Run(t, onCluster(3), func(t *testing.T, w *world.World) {
		nodes := serveNodes(w)
		declareOnThreeNodes(w)
		r := w.Start("first")
		time.Sleep(time.Minute)
		nodes[0].CutOff(story.Partitions["follower"])

		for range 12 { // each reading and each command picks a host at random
			time.Sleep(time.Minute)
			story.WantWaitingLetters(w, r, 2)
			w.WantText("check", w.Command("check").Stdout, "exists, 2 message(s)")
			w.Want("exit code of dead-letters", w.Command("dead-letters", world.Queue).Code, 0)
		}
	})
}

func TestDeadLettersThatReadingHidesAreReported(t *testing.T) {
	const notice = "the broker hides dead letters of this queue"

	for retryType, hides := range map[string]bool{"all": true, "returned": true, "failed": false} {
		world.RunCase(t, retryType, onCluster(1, withAPI), func(t *testing.T, w *world.World) {
			serveNodes(w)
			declareOnThreeNodes(w)
			definition := map[string]any{"delayed-retry-type": retryType, "delayed-retry-min": int64(60_000)}
			w.Broker.SetPolicy(fakebroker.Policy{Name: "slow", Pattern: "^orders", Definition: definition})

			w.Want("check warns", strings.Contains(w.Command("check").Stdout, "reading dead letters hides them"), hides)
			for _, which := range []string{"first", "second"} {
				listed := w.Command("dead-letters", world.Queue)
				w.Want("the "+which+" listing says so", strings.Contains(listed.Stderr, notice), hides)
			}
		})
	}
}

// balance lets the first address lead to the node that the result names, which is the first node for now.
func balance(w *world.World, nodes []*fakebroker.Node) *atomic.Int32 {
	next := new(atomic.Int32)
	w.Net.Serve(nodeAddresses[0], func(conn net.Conn) { nodes[next.Load()].Serve(conn) })
	return next
}

func TestAReplicaBehindOneAddressLeavesANodeThatIsCutOff(t *testing.T) {
	for name, partition := range story.Partitions {
		options := onCluster(1, withAPI, "FORWARD_BRAKE_AFTER=0") // every message is rejected

		world.RunCase(t, name, options, func(t *testing.T, w *world.World) {
			nodes := serveNodes(w)
			next := balance(w, nodes)
			w.Handle(world.Always(world.Reply{Status: http.StatusBadRequest}))
			r := w.Start("first")
			w.Publish("before")
			time.Sleep(5 * time.Second)

			nodes[0].CutOff(partition)
			next.Store(1)
			if partition.WasLeader { // its counts look sound, so only the management API raises a suspicion
				w.Broker.SetMembers(world.Queue, threeMembers("b", "b", "c"))
			}
			publishEachSecond(w, world.IDs("after", 90))

			time.Sleep(30 * time.Second)
			w.WantQueue(world.DeadLetterQueue, 91, 0)
			w.WantLogged(1, "is cut off from the queue: connecting again", "level=WARN")
			w.WantLogged(1, "confirms no messages: connecting again")
			r.WantState("consuming")
		})
	}
}

func TestAnIdleReplicaOfOneNodeLooksForNoOther(t *testing.T) {
	world.Run(t, onCluster(1, withAPI, "DEADLETTER_MODE=reject", world.RetryUnknown), func(t *testing.T, w *world.World) {
		var connections atomic.Int32
		w.Net.Serve(nodeAddresses[0], func(conn net.Conn) {
			connections.Add(1)
			w.Broker.Serve(conn)
		})

		w.Start("first")
		time.Sleep(135 * time.Second)
		atStart := connections.Load()

		time.Sleep(10 * time.Minute)
		w.Want("connections, with one a minute for comparing replicas", connections.Load(), atStart+10)
	})
}

func TestAFullQueueBehindOneAddressCausesNoReconnect(t *testing.T) {
	world.Run(t, onCluster(1, "FORWARD_BRAKE_AFTER=0"), func(t *testing.T, w *world.World) {
		serveNodes(w)
		declareOnThreeNodes(w)
		full := map[string]any{"max-length": int64(1), "overflow": "reject-publish"}
		w.Broker.SetPolicy(fakebroker.Policy{Name: "full", Pattern: `^orders\.`, Definition: full})

		w.Handle(world.Always(world.Reply{Status: http.StatusBadRequest}))
		r := w.Start("first")
		publishEachSecond(w, world.IDs("order", 38)) // after 40 s, the wait queue is empty for a moment

		r.WantMetric("rabbitonce_dead_letter_publishing_up", 0)
		w.WantLogged(0, "confirms no messages")
	})
}

func TestRetryNowCallsAWaitQueueDown(t *testing.T) {
	for name, takeDown := range map[string]func(*fakebroker.Broker){
		"without a leader": func(b *fakebroker.Broker) { b.SetMembers(waitQueueOf30s, threeMembers("", "a")) },
		"stopped":          func(b *fakebroker.Broker) { b.FailCounts(waitQueueOf30s, true) },
	} {
		world.RunCase(t, name, onCluster(1, withAPI), func(t *testing.T, w *world.World) {
			serveNodes(w)
			declareOnThreeNodes(w)
			takeDown(w.Broker)

			_, err := w.RetryNow(t.Context(), retrynow.Options{})
			w.WantText("the error", fmt.Sprint(err), "nothing was changed", waitQueueOf30s)
		})
	}
}

// Only this answer keeps reject mode from rejecting towards the queue.
func TestADeadLetterTargetThatIsDownTakesNoMessage(t *testing.T) {
	world.Run(t, onCluster(1), func(t *testing.T, w *world.World) {
		serveNodes(w)
		w.Declare("stopped", nil)
		w.Broker.FailCounts("stopped", true)

		conn, err := broker.New(w.Config("probe")).Dial(t.Context(), "probe")
		must.Succeed(t, err)
		defer broker.Disconnect(conn)

		for target, want := range map[string]policy.Answer{"stopped": policy.No, "missing": policy.No} {
			arguments := amqp.Table{"x-dead-letter-exchange": "", "x-dead-letter-routing-key": target}
			w.Want(target, policy.ProbeTarget(conn, broker.Declaration{Arguments: arguments}), want)
		}
	})
}
