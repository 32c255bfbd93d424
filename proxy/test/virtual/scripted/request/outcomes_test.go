package request

import (
	"cmp"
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

// rawReply is a response of these bytes, after which the connection ends.
func rawReply(head string, body ...string) world.Reply {
	return world.Reply{Raw: strings.ReplaceAll(head, "\n", "\r\n") + strings.Join(body, "")}
}

// Package forward tests how every response is classified. This is what follows from each class.
func TestWhatFollowsAResponse(t *testing.T) {
	type replies = []world.Reply
	with := func(status int, name, value string) world.Reply {
		return world.Reply{Status: status, Header: http.Header{name: {value}}}
	}
	redirect := func(status int) world.Reply { return with(status, "Location", "/elsewhere") }
	const action, fine, hints = "Delivery-Action", "HTTP/1.1 200 OK\nContent-Length: 2\n\nok", "HTTP/1.1 103 Early Hints\nLink: </a>\n\n"
	for name, c := range map[string]struct {
		posts   int    // the third is answered 200
		reason  string // of the dead letter
		replies replies
	}{
		"done": {1, "", replies{
			{Status: 200},
			{Status: 204},
			{Status: 299},
			with(409, action, "done"), with(200, "Connection", "close"),
			rawReply(hints + hints + fine),
			rawReply("HTTP/1.1 100 Continue\n\n" + fine),
			rawReply("HTTP/1.1 200 OK\n\n", strings.Repeat("x", 256<<10)),
			rawReply("HTTP/1.1 200 OK\nTransfer-Encoding: chunked\n\n2\nok\n0\n\n"),
			rawReply("HTTP/1.0 200 OK\nContent-Length: 2\n\nok"),
			rawReply("HTTP/1.0 200 OK\n\nok"),
		}},
		"defer": {3, "", replies{
			story.RetryAfter(409, "1"),
			{Status: 425},
			{Status: 429},
			{Status: 503},
			with(200, action, "defer"),
			story.RetryAfter(503, "0"), story.RetryAfter(503, "Mon, 01 Mar 1999 12:00:30 GMT"), story.RetryAfter(503, "soon"),
		}},
		"fail": {2, "attempts-exhausted", replies{
			{Status: 304},
			{Status: 401},
			{Status: 404},
			with(200, action, "fail"),
			redirect(301), redirect(307), redirect(308),
		}},
		"reject": {1, "rejected", replies{
			{Status: 400},
			{Status: 409},
			{Status: 413},
			{Status: 422},
			with(502, action, "reject"), with(400, action, "retry"),
			{Status: 400, Header: http.Header{"Content-Encoding": {"gzip"}}, Body: "not gzip!"},
			rawReply("HTTP/1.0 400 Bad\n\nno"),
		}},
		"unknown": {1, "unknown-outcome", replies{
			{Status: 408},
			{Status: 500},
			{Status: 502},
			{Status: 504},
			{Drop: true},
			redirect(302), redirect(303), with(302, "Location", "/login"),
			rawReply("HTTP/1.1 101 Switching Protocols\nUpgrade: x\nConnection: Upgrade\n\n"),
			rawReply("HTTP/1.1 200 OK\nContent-Length: 70000\n\n", strings.Repeat("x", 60<<10)),
			rawReply("HTTP/1.1 200 OK\nTransfer-Encoding: chunked\n\n1\no\nxx\nk\n"),
			rawReply("\x00\x00\x00\x04\x00\x00\x00\x00\x00\x00\x00\x08\x07\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x01"), // GOAWAY of HTTP/2
		}},
	} {
		world.RunCase(t, name, world.Options{}, func(t *testing.T, w *world.World) {
			w.Start("first", "RETRY_MAX_ATTEMPTS=2", "FORWARD_BRAKE_AFTER=0")
			var dead []string
			for i, id := range world.IDs(name, len(c.replies)) {
				w.Script(id, c.replies[i], c.replies[i], world.Reply{})
				w.Publish(id)
				time.Sleep(10 * time.Second)
				w.Want("POSTs of "+id, len(w.Requests(id)), c.posts)
				if c.reason != "" {
					dead = append(dead, id+" "+c.reason)
				}
			}
			w.WantDeadLetters(dead...)
			for i, m := range w.Broker.Messages(world.DeadLetterQueue) {
				wantResponseInDeadLetter(w, m, c.replies[i], c.posts)
			}
			w.Want("POSTs and GETs, of which none follows a redirect", len(w.Requests())+len(w.Gets()), c.posts*len(c.replies))
			w.WantSettled()
		})
	}
}

func wantResponseInDeadLetter(w *world.World, m fakebroker.Message, reply world.Reply, attempts int) {
	var minor, raw int64
	_, _ = fmt.Sscanf(reply.Raw, "HTTP/1.%d %d", &minor, &raw)
	want := amqp.Table{"attempts": int64(attempts), "status": nil}
	if status := cmp.Or(raw, int64(reply.Status)); status != 0 {
		want["status"] = status
	}
	if reply.Body != "" {
		want["response"] = reply.Body
	}
	story.WantAddedHeaders(w, m, want)
}

func TestRepeatedConflictsSuggestTheSettingThatEndsThem(t *testing.T) {
	options := world.Options{Environ: []string{"RETRY_BACKOFF=1s", "RETRY_MAX_ATTEMPTS=1", world.RetryUnknown}}

	world.Run(t, options, func(t *testing.T, w *world.World) {
		const setting, message = "FORWARD_STATUS_REJECT=400,409,422", "the service has answered 409 several times in a row"
		w.Handle(world.Always(world.Reply{Status: http.StatusConflict}))
		first := w.Start("first")
		w.Publish("a")
		w.Until(1500 * time.Millisecond)
		w.WantLogged(0, message)
		w.Until(2300 * time.Millisecond) // after the third request, and before the fourth
		w.WantLogged(1, message)
		w.WantText("the log", fmt.Sprint(w.Logged(message)), setting)
		w.WantText("the status", first.Status().Queues[0].Hint, setting)
		first.Stop()
		w.Start("second", setting)
		w.Publish("b")
		time.Sleep(time.Minute)
		w.WantRequests("a #1 409", "a #2 409", "a #3 409", "a #4 409", "b #1 409")
		w.WantFinished("a rejected", "b rejected")
	})
}
