package broker

import (
	"bytes"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/status"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

// The default queue shares its connection with the last of these.
var (
	otherQueues = world.IDs("other", broker.PoolSize)
	neighbour   = otherQueues[broker.PoolSize-1]
	withSharing = world.Options{Environ: []string{"QUEUES=" + world.Queue + "," + strings.Join(otherQueues, ",")}}
)

func sessionEnds(queue, why string) string {
	return fmt.Sprintf("rabbitonce_session_ends_total{queue=%q,why=%q}", queue, why)
}

func opensConsumerConnection(f story.ClientFrame) bool {
	return bytes.Contains(f, []byte("rabbitonce consumer"))
}

// The queue is resumed at 2 s. What happens then must not disturb its neighbour, which gets a message every 100 ms.
func TestTroubleOfAQueueSparesItsNeighbour(t *testing.T) {
	for _, trouble := range []string{"channel-closed", "undecodable", "pause during the start"} {
		world.RunCase(t, trouble, withSharing, func(t *testing.T, w *world.World) {
			var dials, starts atomic.Int64
			story.EditFrames(w, func(f story.ClientFrame) []byte {
				switch {
				case opensConsumerConnection(f):
					dials.Add(1)
				case !f.Consumes(world.Queue) || w.Elapsed() < time.Second:
				case trouble == "channel-closed" && starts.Add(1) <= 4:
					return append(f.Method(80, 0, 0, 0, 0, 0, 0, 0, 9, 0), f...) // basic.ack of an unknown tag
				case trouble == "pause during the start" && starts.Add(1) == 1:
					w.Until(5 * time.Second)
				}
				return f
			})
			r := w.Start("first")
			w.Until(time.Second)
			r.Queues[0].Pause(status.PauseAdmin)
			w.Until(2 * time.Second)
			if trouble == "undecodable" {
				poison := amqp.Publishing{MessageId: "poison", Body: make([]byte, 1<<20)}
				for range 40 {
					poison.Headers = amqp.Table{"t": poison.Headers}
				}
				w.PublishTo(world.Queue, poison)
			}
			r.Queues[0].Resume(status.PauseAdmin)
			done := world.IDs("busy", 100)
			for i, id := range done {
				w.PublishTo(neighbour, world.Message(id))
				time.Sleep(100 * time.Millisecond)
				if i == 5 && trouble == "pause during the start" {
					r.Queues[0].Pause(status.PauseAdmin)
					time.Sleep(time.Second)
					w.WantLogged(2, "drained: no message") // without the broker's answer
					r.Queues[0].Resume(status.PauseAdmin)
				}
			}
			if trouble == "undecodable" {
				r.WantMetric(sessionEnds(world.Queue, trouble), 2)
				w.WantQueue(world.Queue, 1, 0)
			} else {
				w.Publish("after")
				done = append(done, "after")
				time.Sleep(time.Second)
				w.Want("consumers", w.Broker.Consumers(world.Queue), 1)
			}
			if trouble == "channel-closed" {
				r.WantMetric(sessionEnds(world.Queue, trouble), 4)
			}
			w.WantOnce(done...)
			w.WantLogged(0, "waiting", "part=consumer", "queue="+neighbour)
			w.Want("connections for consumers", int(dials.Load()), broker.PoolSize)
		})
	}
}

func TestQueueThatBreaksAConnectionNoLongerSharesOne(t *testing.T) {
	world.Run(t, withSharing, func(t *testing.T, w *world.World) {
		var dials, acks atomic.Int64
		story.EditFrames(w, func(f story.ClientFrame) []byte {
			if opensConsumerConnection(f) {
				dials.Add(1)
			}
			if f.IsBasic(80) && acks.Add(1) <= 3 {
				return f.Method(110, 0) // basic.recover without requeue: 540 NOT_IMPLEMENTED
			}
			return f
		})
		r := w.Start("first")
		w.Until(time.Second)
		w.Publish("a")
		w.Until(time.Minute)
		r.WantMetric(sessionEnds(world.Queue, "connection-closed"), 3)
		r.WantMetric(sessionEnds(neighbour, "connection-closed"), 1)
		dials.Store(0)
		story.CutFromBroker(w, "first") // no queue's fault, so they share again
		time.Sleep(time.Minute)
		r.WantMetric(sessionEnds(neighbour, "network"), 1)
		r.WantState("consuming")
		w.Want("new connections for consumers", int(dials.Load()), broker.PoolSize)
	})
}

func TestLargeBodiesOnASharedConnectionArriveUnchanged(t *testing.T) {
	world.Run(t, withSharing, func(t *testing.T, w *world.World) {
		all := world.IDs("large", 8)
		for i, id := range all {
			story.PublishSized(w, []string{world.Queue, neighbour}[i%2], 700_000, id)
		}
		w.Start("first")
		time.Sleep(time.Second)
		w.WantOnce(all...)
		story.WantWholeBodies(w, 700_000, all...)
	})
}

func TestAutoDeleteQueuesShareConnections(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		others := world.IDs("other", 2*broker.PoolSize)
		story.DeclareAutoDelete(t, w, nil, append(others, world.Queue)...)
		r := w.Start("first", "QUEUES="+strings.Join(others, ",")+","+world.Queue)
		time.Sleep(time.Second)
		w.Want("connections, with one for the publisher", len(w.Net.Legs("first", world.BrokerAddress)) <= 2*broker.PoolSize+1, true)
		r.SetPaused(true)
		time.Sleep(time.Second)
		w.Publish("kept")
		r.SetPaused(false)
		time.Sleep(10 * time.Second)
		w.Broker.Delete(world.Queue)
		w.Declare(world.Queue, amqp.Table{"x-queue-type": "classic"})
		w.Publish("replaced")
		time.Sleep(10 * time.Second)
		w.WantOnce("kept", "replaced")
		w.Want("consumers of the queue that is no longer auto-delete", w.Broker.Consumers(world.Queue), 1)
		for _, queue := range others {
			w.Want("consumers of "+queue, w.Broker.Consumers(queue), 2)
			w.WantLogged(0, "waiting", "part=consumer", "queue="+queue)
		}
	})
}
