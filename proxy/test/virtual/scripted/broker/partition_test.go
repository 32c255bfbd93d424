package broker

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/fakebroker"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

const (
	leavesNode          = "the broker's node is cut off from the queue: moving to another host"
	publisherLeavesNode = "the broker's node confirms no messages: publishing through another host"
)

var nodeAddresses = []string{"node0:5672", "node1:5672", "node2:5672"}

// withHosts lists the first n nodes in RABBITMQ_URL.
func withHosts(n int, settings ...string) world.Options {
	url := "RABBITMQ_URL=amqp://guest:guest@" + strings.Join(nodeAddresses[:n], ",") + "/"
	return world.Options{Environ: append(settings, url)}
}

func serveNodes(w *world.World) (nodes []*fakebroker.Node) {
	for _, address := range nodeAddresses {
		node := w.Broker.NewNode()
		w.Net.Serve(address, node.Serve)
		nodes = append(nodes, node)
	}
	return nodes
}

// viaNode makes the connections that f causes go to one node.
func viaNode(w *world.World, node int, f func()) {
	for i, address := range nodeAddresses {
		w.Net.Refuse(address, i != node)
	}

	f()
	time.Sleep(3 * time.Second)

	for _, address := range nodeAddresses {
		w.Net.Refuse(address, false)
	}
}

func startOnFirstNode(w *world.World) (r *world.Replica) {
	viaNode(w, 0, func() { r = w.Start("first") })
	return r
}

func publishEachSecond(w *world.World, ids []string) {
	for _, id := range ids {
		w.Publish(id)
		time.Sleep(time.Second)
	}
}

func TestAConsumerLeavesANodeThatIsCutOff(t *testing.T) {
	for name, partition := range story.Partitions {
		for _, hosts := range []int{2, 3} {
			world.RunCase(t, fmt.Sprint(name, " of ", hosts), withHosts(hosts), func(t *testing.T, w *world.World) {
				nodes := serveNodes(w)
				r := startOnFirstNode(w)
				w.Script("in-flight", world.Reply{Delay: 45 * time.Second, Status: http.StatusOK})
				w.Publish("in-flight")
				time.Sleep(time.Second)

				nodes[0].CutOff(partition)
				ids := world.IDs("order", 55)
				publishEachSecond(w, ids)
				w.Want("requests within a minute", len(w.Requests(ids...)), len(ids))

				time.Sleep(10 * time.Minute)
				w.WantOnce(append(ids, "in-flight")...)
				w.WantFinished()
				w.WantLogged(1, leavesNode, "level=WARN", "host="+nodeAddresses[0])
				r.WantState("consuming")
			})
		}
	}
}

func TestAConsumerThatCannotStartLeavesItsNode(t *testing.T) {
	for name, partition := range story.Partitions {
		for _, setting := range []string{"PREFETCH=10", "ORDERING=queue " + world.RetryUnknown} {
			world.RunCase(t, name+" "+setting, withHosts(3, strings.Fields(setting)...), func(t *testing.T, w *world.World) {
				serveNodes(w)[0].CutOff(partition)
				w.Publish("a")
				startOnFirstNode(w)

				w.Until(time.Minute)
				w.WantOnce("a")
				w.WantFinished()
			})
		}
	}
}

func TestAllQueuesOfAReplicaLeaveANodeThatIsCutOff(t *testing.T) {
	queues := world.IDs("queue", 40)
	for name, partition := range story.Partitions {
		world.RunCase(t, name, withHosts(3, "QUEUES="+strings.Join(queues, ",")), func(t *testing.T, w *world.World) {
			nodes := serveNodes(w)
			startOnFirstNode(w)

			nodes[0].CutOff(partition)
			for _, queue := range queues {
				w.PublishTo(queue, world.Message(queue))
			}

			time.Sleep(time.Minute)
			w.WantOnce(queues...)
		})
	}
}

func TestTheWorkQueueLeavesANodeThatIsCutOff(t *testing.T) {
	world.Run(t, withHosts(3, "FORWARD_WORK_MAX=1h"), func(t *testing.T, w *world.World) {
		nodes := serveNodes(w)
		startOnFirstNode(w)

		nodes[0].CutOff(story.Partitions["follower"])
		w.PublishTo(world.Queue+".work", world.Message("a"))

		time.Sleep(30 * time.Second)
		w.WantOnce("a")
		w.WantLogged(1, leavesNode, "affected_queue=orders.work")
	})
}

func TestAConsumerStaysWhenAnotherNodeIsCutOff(t *testing.T) {
	for name, partition := range story.Partitions {
		for _, hosts := range []int{2, 3} {
			world.RunCase(t, fmt.Sprint(name, " of ", hosts), withHosts(hosts), func(t *testing.T, w *world.World) {
				w.Publish("a", "b") // a leader that is cut off keeps reporting these
				serveNodes(w)[1].CutOff(partition)
				r := startOnFirstNode(w)

				time.Sleep(5 * time.Minute)
				w.WantLogged(0, leavesNode)
				w.WantLogged(0, "waiting")
				r.WantState("consuming")
			})
		}
	}
}

func TestAnIdleReplicaOfASoundClusterAddsOneConnection(t *testing.T) {
	world.Run(t, withHosts(3, "QUEUES=a,b,c"), func(t *testing.T, w *world.World) {
		serveNodes(w)
		startOnFirstNode(w)

		time.Sleep(5*time.Minute + 15*time.Second) // between two counts, whose connection is open only briefly
		w.WantLogged(0, leavesNode)
		w.Want("connections to the second node", len(w.Net.Legs("", nodeAddresses[1])), 1)
		w.Want("connections to the third node", len(w.Net.Legs("", nodeAddresses[2])), 0)
	})
}

func TestAConsumerWithNoBetterNodeReportsTheQueueAsDown(t *testing.T) {
	for name, c := range map[string]struct {
		options world.Options
		cutOff  int // nodes
	}{
		"one host":                               {withHosts(1), 1},
		"no majority anywhere":                   {withHosts(3), 3},
		"ordered without single active consumer": {withHosts(3, "ORDERING=queue", world.RetryUnknown), 1},
	} {
		world.RunCase(t, name, c.options, func(t *testing.T, w *world.World) {
			nodes := serveNodes(w)
			r := startOnFirstNode(w)
			for _, node := range nodes[:c.cutOff] {
				node.CutOff(story.Partitions["follower"])
			}
			w.Publish("a")

			time.Sleep(2 * time.Minute)
			w.Want("why", r.Status().Queues[0].Consumer.Why, "queue-down")
			r.WantMetric("rabbitonce_session_up", 0)

			for _, node := range nodes {
				node.Rejoin()
			}
			time.Sleep(11 * time.Second)
			w.WantOnce("a")
			w.WantLogged(0, leavesNode)
			r.WantState("consuming")
		})
	}
}

func TestASingleActiveConsumerLeavesItsNodeInOrder(t *testing.T) {
	options := withHosts(3, "ORDERING=queue", world.RetryUnknown)
	options.Arguments = amqp.Table{"x-single-active-consumer": true}

	world.Run(t, options, func(t *testing.T, w *world.World) {
		nodes := serveNodes(w)
		startOnFirstNode(w)
		w.Script("a", world.Reply{Delay: 40 * time.Second, Status: http.StatusOK})
		w.Publish("a", "b")
		time.Sleep(time.Second)

		nodes[0].CutOff(story.Partitions["leader"])
		w.Publish("c")

		time.Sleep(time.Minute)
		w.WantRequests("a #1 200", "b #1 200", "c #1 200")
		w.WantFinished()
	})
}

func TestDeadLettersLeaveANodeThatIsCutOff(t *testing.T) {
	for name, partition := range story.Partitions {
		world.RunCase(t, name, withHosts(3), func(t *testing.T, w *world.World) {
			nodes := serveNodes(w)
			w.Handle(world.Always(world.Reply{Status: http.StatusBadRequest}))
			startOnFirstNode(w)
			viaNode(w, 1, func() { w.Publish("before") })

			nodes[1].CutOff(partition)
			w.Publish("after")

			time.Sleep(time.Minute)
			w.WantFinished("before rejected", "after rejected")
			w.WantLogged(0, leavesNode) // the consumer's node is sound
			w.WantLogged(1, publisherLeavesNode, "level=WARN", "host="+nodeAddresses[1])
		})
	}
}

func TestTheServicesMessagesLeaveANodeThatIsCutOff(t *testing.T) {
	for name, partition := range story.Partitions {
		world.RunCase(t, name, withHosts(3), func(t *testing.T, w *world.World) {
			nodes := serveNodes(w)
			var service story.PublishingService
			viaNode(w, 0, func() { service = story.StartPublishing(t, w, "events") })

			nodes[0].CutOff(partition)
			w.Want("published through that node", service.Send("events", "a") == story.PublishedAtOnce, false)

			time.Sleep(6 * time.Second)
			if partition.Nacks { // a single nack could come from a sound node
				w.WantText("the second answer", service.Send("events", "a"), "nack")
			}

			time.Sleep(9 * time.Second)
			w.WantLogged(1, publisherLeavesNode, "level=WARN", "host="+nodeAddresses[0])
			w.Want("the repeat", service.Send("events", "a"), story.PublishedAtOnce)
			w.WantQueue("events", 1, 0)
		})
	}
}

func TestAPublisherKeepsItsConnectionIfAnotherWouldNotHelp(t *testing.T) {
	for name, c := range map[string]struct {
		hosts     int
		alarm     bool
		nackAfter time.Duration // the time between the two nacks
		afterward string        // the queue that then gets a message
	}{
		"one host":                {hosts: 1, nackAfter: 6 * time.Second, afterward: "full"},
		"another queue confirms":  {hosts: 3, nackAfter: time.Minute, afterward: "events"},
		"alarm":                   {hosts: 3, nackAfter: 6 * time.Second, afterward: "events", alarm: true},
		"brief nacks, then quiet": {hosts: 3, nackAfter: time.Second, afterward: "full"},
	} {
		world.RunCase(t, name, withHosts(c.hosts), func(t *testing.T, w *world.World) {
			serveNodes(w)
			service := story.StartPublishing(t, w, "events", "full")
			w.Broker.Delete("full")
			w.Declare("full", amqp.Table{"x-queue-type": "classic", "x-max-length": int64(1), "x-overflow": "reject-publish"})
			w.PublishTo("full", world.Message("filler"))

			w.WantText("the answer", service.Send("full", "a"), "nack")
			time.Sleep(c.nackAfter)
			w.WantText("the second answer", service.Send("full", "a"), "nack")
			w.Broker.SetAlarm(c.alarm)
			service.Send(c.afterward, "b")

			time.Sleep(time.Minute)
			w.Broker.SetAlarm(false)
			w.WantLogged(0, "waiting", "why=network")
			w.WantLogged(0, publisherLeavesNode)
		})
	}
}
