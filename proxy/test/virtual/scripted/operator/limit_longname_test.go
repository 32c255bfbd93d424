package operator

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

// The broker shows a queue's arguments only in refusals, and cuts those off at 255 bytes.

const limitUnseen = "so a length limit would go unseen"

// longNamed returns the name of a queue, and the options of a world that has it. The queue's dead-letter routing key is
// its name with keySuffix.
func longNamed(length int, keySuffix, limit string, value int64) (string, world.Options) {
	queue := strings.Repeat("q", length)

	return queue, world.Options{
		Environ:   []string{"QUEUES=" + queue},
		Arguments: amqp.Table{"x-dead-letter-exchange": "dlx", "x-dead-letter-routing-key": queue + keySuffix, limit: value},
	}
}

func addDeadLettersOf(w *world.World, queue string, n int) {
	w.Declare(queue+".dead", nil)
	for _, id := range world.IDs("order", n) {
		m := world.Message(id)
		m.Headers = story.JustRejected(queue)
		w.PublishTo(queue+".dead", m)
	}
}

func TestPuttingBackSeesTheLimitOfAQueueWithALongName(t *testing.T) {
	for length, keySuffix := range map[int]string{52: "", 60: ".dead", 100: ""} {
		queue, options := longNamed(length, keySuffix, "x-max-length", 60)

		world.RunCase(t, fmt.Sprint(length, keySuffix), options, func(t *testing.T, w *world.World) {
			addDeadLettersOf(w, queue, 200)

			result := w.Command("redrive", queue)

			w.Want("dropped messages", len(w.Broker.Drops()), 0)
			must.Contain(t, result.Stderr, "max-length 60")
			must.Omit(t, result.Stderr, limitUnseen)
		})
	}
}

func TestPuttingBackWarnsIfACutAnswerMayHideALimit(t *testing.T) {
	queue, options := longNamed(80, ".dead", "x-max-length", 60)

	for name, command := range map[string][]string{
		"redrive": {"redrive", queue},
		"dry run": {"redrive", queue, "--dry-run"},
		"retry":   {"dead-letters", "retry", queue, "--all"},
		"edit":    {"dead-letters", "edit", queue, "--id", "order-0", "--file", "-", "--yes", "--no-backup"},
	} {
		world.RunCase(t, name, options, func(t *testing.T, w *world.World) {
			addDeadLettersOf(w, queue, 3)

			result := w.StartCommand(world.Call{Args: command, Stdin: strings.NewReader(`{"edited":true}`)}).Wait()

			w.Want("the exit code", result.Code, 0)
			must.Contain(t, result.Stdout+result.Stderr, limitUnseen, "The management API would show it")
		})
	}

	withAPI := options
	withAPI.Environ = append([]string{story.WithManagement}, options.Environ...)

	world.RunCase(t, "the remedy", withAPI, func(t *testing.T, w *world.World) {
		addDeadLettersOf(w, queue, 200)

		result := w.Command("redrive", queue)

		w.Want("dropped messages", len(w.Broker.Drops()), 0)
		must.Omit(t, result.Stderr, limitUnseen)
	})
}

func TestTheBrakeLetsGoBeforeTheTTLOfAQueueWithALongName(t *testing.T) {
	// A classic queue shows its TTL before the answer that is cut, and a quorum queue only after the routing key.
	for queueType, keySuffix := range map[string]string{"classic": ".dead", "quorum": ""} {
		queue, options := longNamed(80, keySuffix, "x-message-ttl", 20_000)
		options.Arguments["x-queue-type"] = queueType

		world.RunCase(t, queueType, options, func(_ *testing.T, w *world.World) {
			w.Broker.DeclareExchange("dlx", "fanout")
			w.Handle(world.Always(world.Reply{Status: http.StatusUnsupportedMediaType}))
			good := world.IDs("good", 50)
			for _, id := range good {
				w.Script(id, world.Reply{})
			}
			story.StartSettled(w, "first")

			for _, id := range append(world.IDs("bad", 100), good...) {
				w.PublishTo(queue, world.Message(id))
			}
			time.Sleep(time.Minute)

			w.Want("good messages sent", len(w.Requests(good...)), len(good))
		})
	}
}

func TestAnArgumentBehindACutAnswerDoesNotCountAsAbsent(t *testing.T) {
	queue, options := longNamed(80, ".dead", "x-message-ttl", 20_000)
	options.Arguments["x-queue-type"] = "classic"

	world.Run(t, options, func(t *testing.T, w *world.World) {
		w.Broker.DeclareExchange("dlx", "fanout")
		r := story.StartSettled(w, "first")
		w.WantLogged(0, "the broker can delete messages of this queue")

		r.SetPaused(true)
		time.Sleep(2 * time.Second)
		w.PublishTo(queue, world.Message("held by the keepalive consumer"), world.Message("expires"))
		time.Sleep(time.Minute)

		notice := story.ShownNotice(r, "dropped")
		must.Contain(t, notice.RemedyFor(queue).String(), "name arguments policy", "list_policies", "--from NAME")
		must.Omit(t, notice.Meanwhile, "unless a policy")
	})
}
