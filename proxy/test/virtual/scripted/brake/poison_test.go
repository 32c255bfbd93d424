package brake

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/dedup"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

// wantPoisonDead wants one dead letter with these headers, and returns it. nil is a header that is absent.
func wantPoisonDead(w *world.World, reason string, want map[string]any) amqp.Publishing {
	w.WantFinished("poison " + reason)
	m := w.Broker.Messages(world.DeadLetterQueue)[0]
	story.WantAddedHeaders(w, m, want)
	for _, name := range []string{"first-seen", "dead-at", "dead-id"} {
		w.Want("the dead letter has "+name, m.Headers["x-rabbitonce-"+name] != nil, true)
	}
	return m.Publishing
}

func TestALargeMessageThatAlwaysFailsHoldsUpNoOthersAndStaysWhole(t *testing.T) {
	world.Run(t, world.Options{}.With(world.Fails500), func(_ *testing.T, w *world.World) {
		body, others := strings.Repeat("\x00\xffa byte more", 200_000), world.IDs("m", 50)
		w.Script("poison", world.Reply{Status: 500}, world.Reply{Status: 500}, world.Reply{Status: 500, Body: "the third"})
		w.PublishTo(world.Queue, amqp.Publishing{MessageId: "poison", Body: []byte(body)})
		w.Publish(others...)
		r := w.Start("first", "RETRY_BACKOFF=30s", "RETRY_MAX_ATTEMPTS=3", "PREFETCH=2", "FORWARD_CONCURRENCY=2")
		w.Until(time.Second)
		w.Want("requests while it waits", len(w.Requests()), 1+len(others))
		for _, id := range others {
			w.WantRecord(id, dedup.StateDone)
		}
		w.Until(2 * time.Minute)
		r.WantMetric(story.MovedToWaitQueues, 2)
		dead := wantPoisonDead(w, "attempts-exhausted", map[string]any{
			"attempts": int64(3), "status": int64(500), "response": "the third", "queue": "orders", "exchange": "", "routing-key": "orders",
		})
		whole := []bool{string(dead.Body) == body}
		for _, request := range w.Requests("poison") {
			whole = append(whole, request.Body == body)
		}
		w.Want("the dead letter and the requests are whole", whole, []bool{true, true, true, true})
	})
}

func TestAMessageThatCrashesTheServiceEndsAloneAsADeadLetter(t *testing.T) {
	world.Run(t, world.Options{}.With(world.RetryUnknown), func(_ *testing.T, w *world.World) {
		others := world.IDs("m", 20)
		w.Handle(func(r world.Request) world.Reply {
			if r.ID == "poison" {
				w.SetDown(world.ServiceAddress, true)
				time.AfterFunc(time.Second, func() { w.SetDown(world.ServiceAddress, false) })
			}
			return world.Reply{Delay: 100 * time.Millisecond}
		})
		w.Publish(others[:10]...)
		w.Publish("poison")
		w.Publish(others[10:]...)
		r := w.Start("first", "FORWARD_UNKNOWN_MAX=2", "RETRY_MAX_ATTEMPTS=20", "FORWARD_CONCURRENCY=2", "FORWARD_TIMEOUT=5s")
		w.Until(5 * time.Minute)
		dead := wantPoisonDead(w, "unknown-outcome", map[string]any{"attempts": int64(3), "status": nil, "response": nil})
		w.Want("the dead letter has the error", dead.Headers["x-rabbitonce-error"] != nil, true)
		w.Want("requests", len(w.Requests("poison")), 3)
		r.WantMetric(`rabbitonce_deliveries_total{outcome="done"}`, 20)
		for _, request := range w.Requests() {
			w.Want("flagged: "+request.String(), request.Flagged, request.Attempt > 1)
		}
	})
}

// No process lives to count the attempt, and each kill is a return: more of them than the queue allows.
func TestAMessageThatKillsItsReplicaEndsAsADeadLetter(t *testing.T) {
	options := world.Options{Arguments: amqp.Table{"x-delivery-limit": 3}, Environ: []string{
		world.RetryUnknown, "RETRY_MAX_ATTEMPTS=5", "FORWARD_UNKNOWN_MAX=100",
		"FORWARD_TIMEOUT=3s", "DEDUP_LEASE=3s", // too short for a wait queue
	}}
	world.Run(t, options, func(_ *testing.T, w *world.World) {
		w.Script("poison", world.Reply{Hang: true})
		w.Publish("poison")
		for i, id := range world.IDs("m", 5) {
			w.Publish(id)
			r := w.Start(fmt.Sprint("replica-", i))
			w.Await("the next attempt", func() bool { return len(w.Requests("poison")) > i })
			time.Sleep(time.Second)
			r.Kill()
		}
		w.Start("last")
		time.Sleep(5 * time.Minute)
		wantPoisonDead(w, "attempts-exhausted", map[string]any{"attempts": int64(5), "status": nil, "response": nil})
		w.Want("requests", len(w.Requests("poison")), 5)
		w.WantDone(world.IDs("m", 5)...)
	})
}

// What an HTTP/2 server sends first is no answer, and must not be waited on. No handler has seen the request.
func TestAServiceThatGreetsIsUnreachableAtOnce(t *testing.T) {
	world.Run(t, world.Options{}, func(_ *testing.T, w *world.World) {
		w.Net.Serve(world.ServiceAddress, func(conn net.Conn) {
			defer conn.Close()
			_, _ = io.WriteString(conn, "\x00\x00\x00\x04\x00\x00\x00\x00\x00") // SETTINGS
			_, _ = http.ReadRequest(bufio.NewReader(conn))
		})
		w.Start("first")
		w.Publish("poison")
		w.Until(3 * time.Second)
		w.WantText("the log", fmt.Sprint(w.Logs()), "the port speaks another protocol")
		w.Until(time.Hour)
		w.WantDeadLetters()
		w.ServeServiceAt(world.ServiceAddress)
		time.Sleep(time.Minute)
		w.WantRequests("poison #1 200")
	})
}
