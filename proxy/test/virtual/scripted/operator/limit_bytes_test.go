package operator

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

// byteCountings are the queues that differ in what counts towards max-length-bytes.
var byteCountings = map[string]struct {
	version, queueType string
	countsProperties   bool
}{
	"quorum on 4.3":  {"4.3.6", "quorum", true},
	"classic on 4.3": {"4.3.6", "classic", false},
	"quorum on 4.2":  {"4.2.0", "quorum", false},
}

func limitedToBytesOn(version, queueType string, bytes int64) world.Options {
	return world.Options{
		Broker:    fakebroker.Options{Version: version},
		Arguments: amqp.Table{"x-queue-type": queueType, "x-max-length-bytes": bytes},
	}
}

// tracedMessage has a body of ten bytes, and properties of about a hundred.
func tracedMessage(id string) amqp.Publishing {
	m := world.Message(id)
	m.Body = []byte("0123456789")
	m.Headers = amqp.Table{"traceparent": "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"}
	return m
}

func TestTheBrakeCountsPropertiesWhereTheBrokerDoes(t *testing.T) {
	for name, c := range byteCountings {
		world.RunCase(t, name, limitedToBytesOn(c.version, c.queueType, 24_000), func(_ *testing.T, w *world.World) {
			w.Handle(func(r world.Request) world.Reply {
				if strings.HasPrefix(r.ID, "bad") {
					return world.Reply{Status: http.StatusUnsupportedMediaType}
				}
				return world.Reply{}
			})
			story.StartSettled(w, "first")

			bad, good := world.IDs("bad", 60), world.IDs("good", 400)
			for _, id := range bad {
				w.PublishTo(world.Queue, tracedMessage(id))
			}
			for _, id := range good {
				w.PublishTo(world.Queue, tracedMessage(id))
				time.Sleep(50 * time.Millisecond)
			}
			time.Sleep(10 * time.Second)

			w.Want("dropped messages", len(w.Broker.Drops()), 0)
			w.Want("the brake has let go", len(w.Requests(bad...)) == len(bad), c.countsProperties)
		})
	}
}

func TestPuttingBackCountsPropertiesWhereTheBrokerDoes(t *testing.T) {
	for name, c := range byteCountings {
		for _, bodySize := range []int{10, 100} {
			options := limitedToBytesOn(c.version, c.queueType, int64(200*bodySize))

			world.RunCase(t, fmt.Sprint(name, ", bodies of ", bodySize), options, func(_ *testing.T, w *world.World) {
				w.Declare(world.DeadLetterQueue, nil)
				all := addSizedDeadLetters(w, "order", 100, bodySize)

				result := w.Command("redrive", world.Queue)

				putBack := len(story.IDsInQueue(w, world.Queue))
				wantNoneLost(w, all, putBack)
				w.Want("it stopped for lack of room", result.Code == 1 && putBack > 0, c.countsProperties)
				w.Want("all were put back", putBack == len(all), !c.countsProperties)
			})
		}
	}
}
