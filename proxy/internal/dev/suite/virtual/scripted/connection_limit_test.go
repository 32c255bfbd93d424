package scripted

import (
	"fmt"
	"testing"
	"time"

	"rabbitonce/proxy/internal/dev/kit/fakebroker"
	"rabbitonce/proxy/internal/dev/kit/world"
)

// Each limit is one at which check says that the consumers will share connections.
func TestEveryQueueIsConsumedAtALimitOfConnections(t *testing.T) {
	queues := []string{"a", "b", "c", "d"}

	for _, c := range []struct {
		limit    int
		ordering string // of the last queue
	}{{2, "none"}, {3, "none"}, {3, "queue"}} {
		options := world.Options{
			Environ: []string{"QUEUES=a,b,c,d", "QUEUE_D_ORDERING=" + c.ordering, "QUEUE_D_FORWARD_URL=http://late:8080/"},
			Broker:  fakebroker.Options{MaxConnections: c.limit},
		}

		world.RunCase(t, fmt.Sprint(c), options, func(_ *testing.T, w *world.World) {
			w.Script("bad", world.Reply{Status: 422})
			w.Start("first")
			time.Sleep(10 * time.Second)
			w.ServeServiceAt("late:8080") // the last queue starts when the others have taken all connections
			time.Sleep(time.Minute)

			w.PublishTo("a", world.Message("bad"))
			time.Sleep(time.Minute)
			w.WantQueue("a.dead", 1, 0)

			for _, queue := range queues {
				w.PublishTo(queue, world.Message(queue))
			}
			time.Sleep(time.Second)
			for _, queue := range queues {
				w.WantQueue(queue, 0, 0)
			}
		})
	}
}
