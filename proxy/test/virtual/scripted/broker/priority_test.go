package broker

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/fakebroker"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

// strictPriorities has a broker whose quorum queues rank a message without priority as 4.
var strictPriorities = world.Options{Broker: fakebroker.Options{Version: "4.3.6"}}

// withPriorityOf gives a message the priority that is written as this text, or none.
func withPriorityOf(m amqp.Publishing, text string) amqp.Publishing {
	priority, err := strconv.ParseUint(text, 10, 8)
	if err != nil {
		return m
	}
	return fakebroker.WithPriority(m, uint8(priority))
}

// wantPriority wants n messages in a queue, with this priority and without a trace of how it was carried.
func wantPriority(w *world.World, queue string, n int, want string) {
	var got []string
	for _, m := range w.Broker.Messages(queue) {
		text := "none"
		if m.HasPriority {
			text = strconv.Itoa(int(m.Publishing.Priority))
		}
		got = append(got, text)

		w.Want("delivery mode in "+queue, m.Publishing.DeliveryMode, amqp.Persistent)
		w.Want("a mark in "+queue, strings.Contains(fmt.Sprint(m.Headers), "zero"), false)
	}
	w.Want("priorities in "+queue, got, slices.Repeat([]string{want}, n))
}

// forEachPriority runs a test with the priorities that are easily confused.
func forEachPriority(t *testing.T, options world.Options, test func(t *testing.T, w *world.World, priority string)) {
	for _, priority := range []string{"0", "none", "255"} {
		world.RunCase(t, priority, options, func(t *testing.T, w *world.World) { test(t, w, priority) })
	}
}

// mustRunDeadLetters runs an action of dead-letters on the default queue, and returns its output.
func mustRunDeadLetters(w *world.World, action string, args ...string) string {
	result := w.Command(slices.Concat([]string{"dead-letters", action, world.Queue}, args)...)
	w.Want("exit code of "+action+" with "+result.Stderr, result.Code, 0)
	return result.Stdout
}

func TestEveryCopyHasThePriorityOfItsOriginal(t *testing.T) {
	forEachPriority(t, strictPriorities.With(world.Fails500), func(t *testing.T, w *world.World, priority string) {
		w.Script("a", world.Reply{Status: 500}, world.Reply{Status: 400})
		r := w.Start("first", "RETRY_BACKOFF=1m")
		w.PublishTo(world.Queue, withPriorityOf(world.Message("a"), priority))

		time.Sleep(20 * time.Second)
		waitQueue := slices.IndexFunc(w.Broker.Queues(), func(name string) bool { return len(w.Broker.Messages(name)) > 0 })
		w.WantText("the queue of the retry", w.Broker.Queues()[waitQueue], ".wait.")
		wantPriority(w, w.Broker.Queues()[waitQueue], 1, priority)

		time.Sleep(2 * time.Minute)
		wantPriority(w, world.DeadLetterQueue, 1, priority)

		file := filepath.Join(t.TempDir(), "export.jsonl")
		must.Succeed(t, os.WriteFile(file, []byte(mustRunDeadLetters(w, "export")), 0o600))
		w.Broker.Purge(world.DeadLetterQueue)
		mustRunDeadLetters(w, "import", file)
		wantPriority(w, world.DeadLetterQueue, 1, priority)

		for _, putBack := range [][]string{{"retry", "--all"}, {"edit", "--id", "a", "--no-backup", "--file", file}} {
			r.SetPaused(true)
			time.Sleep(time.Second)
			mustRunDeadLetters(w, putBack[0], putBack[1:]...)
			wantPriority(w, world.Queue, 1, priority)

			r.SetPaused(false)
			time.Sleep(time.Minute)
			wantPriority(w, world.DeadLetterQueue, 1, priority)
		}

		w.Want("requests", len(w.Requests()), 4)
		for _, request := range w.Requests() {
			w.Want("the service's header", request.Header.Get("RabbitMQ-Priority"), map[string]string{"255": "255"}[priority])
			w.Want("a mark at the service", strings.Contains(strings.ToLower(fmt.Sprint(request.Header)), "zero"), false)
		}
	})
}

func TestACopyThatOutlastsTheBrokerKeepsItsPriority(t *testing.T) {
	forEachPriority(t, strictPriorities.With(world.Fails500), func(_ *testing.T, w *world.World, priority string) {
		w.Script("a", world.Reply{Status: 500, Delay: 5 * time.Second}, world.Reply{Status: 400})
		r := w.Start("first")

		m := world.Message("a")
		m.Expiration = "2000"
		w.PublishTo(world.Queue, withPriorityOf(m, priority))
		w.Until(3 * time.Second)

		w.Broker.Stop()
		time.Sleep(10 * time.Minute)
		r.WantMetric(keptCopies, 1)

		w.Broker.Start()
		time.Sleep(time.Minute)
		wantPriority(w, world.DeadLetterQueue, 1, priority)
	})
}

// Messages circle through the work queue, where a higher rank would starve the others.
func TestAMessageHasNoPriorityInTheWorkQueueAndGetsItBack(t *testing.T) {
	options := story.WithOneJobSlot
	options.Broker = strictPriorities.Broker

	forEachPriority(t, options, func(_ *testing.T, w *world.World, priority string) {
		w.Script("job", world.Accept)
		w.Script("waiting", world.Reply{Status: 400})
		w.Start("first")

		w.PublishTo(world.Queue, withPriorityOf(world.Message("job"), priority))
		w.AwaitRequest("job", 1)
		w.PublishTo(world.Queue, withPriorityOf(world.Message("waiting"), priority))

		time.Sleep(time.Minute)
		wantPriority(w, story.WorkQueue, 1, "none")

		time.Sleep(15 * time.Minute) // each message has been replaced by a copy
		wantPriority(w, story.WorkQueue, 1, "none")
		wantPriority(w, world.Queue, 1, priority)

		w.Job("job", 1).WantReport("reject", http.StatusNoContent)
		time.Sleep(time.Minute)
		wantPriority(w, world.DeadLetterQueue, 2, priority)
	})
}

func TestTheServiceCanPublishWithPriorityZero(t *testing.T) {
	forEachPriority(t, strictPriorities, func(t *testing.T, w *world.World, priority string) {
		service := story.StartPublishing(t, w, "events")

		request := httptest.NewRequest(http.MethodPost, "http://localhost/publish/amq.default/events", strings.NewReader("{}"))
		request.Header.Set("Idempotency-Key", "a")
		if priority != "none" {
			request.Header.Set("RabbitMQ-Priority", priority)
		}
		service.Handler.ServeHTTP(httptest.NewRecorder(), request)

		wantPriority(w, "events", 1, priority)
	})
}

func TestPassedOverMessagesDoNotReturnInFrontOfGoodOnes(t *testing.T) {
	forEachPriority(t, strictPriorities, func(_ *testing.T, w *world.World, priority string) {
		for _, id := range slices.Concat(world.IDs("invalid", 40), world.IDs("good", 20)) {
			w.PublishTo(world.Queue, withPriorityOf(world.Message(id), priority))
		}
		w.Handle(func(r world.Request) world.Reply {
			if strings.HasPrefix(r.ID, "invalid") {
				return world.Reply{Status: 400}
			}
			return world.Reply{}
		})

		w.Start("first")
		time.Sleep(3 * time.Minute)
		w.Want("requests for good messages", len(w.Requests(world.IDs("good", 20)...)), 20)
	})
}
