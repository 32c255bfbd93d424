package request

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

func TestBodiesArriveUnchanged(t *testing.T) {
	every := make([]byte, 256)
	for i := range every {
		every[i] = byte(i)
	}
	story.RunUnbraked(t, nil, func(w *world.World, _ *world.Replica) {
		for i, body := range []string{"", "\x00", string(every), "a\r\nb\nc\rd\r\n\r\n", "\xef\xbb\xbf{}", "caf\xe9", strings.Repeat(string(every), 4000)} {
			m := amqp.Publishing{MessageId: fmt.Sprint("m", i), Body: []byte(body)}
			story.Deliver(w, m, m)
			got := w.Requests(m.MessageId)
			w.Want(m.MessageId+" arrives once and whole", len(got) == 1 && got[0].Body == body, true)
		}
		w.WantDeadLetters()
	})
}

func TestABareMessageHasOnlyTheHeadersOfEveryRequest(t *testing.T) {
	story.RunUnbraked(t, []string{"FORWARD_TIMEOUT=30s"}, func(w *world.World, _ *world.Replica) {
		story.Deliver(w, amqp.Publishing{MessageId: "a"})
		r := w.Requests()[0]
		deadline, _ := time.Parse(time.RFC3339, r.Header.Get("Delivery-Deadline"))
		w.WantDuration("the deadline", deadline.Sub(r.At), "29s..30s")
		r.Header.Del("Delivery-Deadline")
		w.Want("headers", r.Header, http.Header{
			"Host": {world.ServiceAddress}, "Idempotency-Key": {"a"}, "Delivery-Attempt": {"1"}, "User-Agent": {"rabbitonce"}, "Content-Length": {"0"},
			"Content-Type": {"application/octet-stream"}, "Rabbitmq-Queue": {"orders"}, "Rabbitmq-Message-Id": {"a"}, "Rabbitmq-Routing-Key": {"orders"},
		})
	})
}

func TestPublishersConventionsAreTranslated(t *testing.T) {
	story.RunUnbraked(t, nil, func(w *world.World, _ *world.Replica) {
		celery := amqp.Table{"compression": "application/x-gzip"}
		for i, c := range []struct {
			message            amqp.Publishing
			body, header, want string
		}{
			{amqp.Publishing{ContentType: "text/plain"}, "{}", "Content-Type", "text/plain"},
			{amqp.Publishing{ContentType: "text/plain"}, "[]", "Content-Type", "text/plain"},
			{amqp.Publishing{ContentType: "json"}, "{}", "Content-Type", "application/json"},
			{amqp.Publishing{}, "\xef\xbb\xbf{}", "Content-Type", "application/json"},
			{amqp.Publishing{}, "order_id=42&amount=12.50", "Content-Type", "application/x-www-form-urlencoded"},
			{amqp.Publishing{ContentEncoding: "utf8"}, "{}", "Content-Type", "application/json; charset=utf-8"},
			{amqp.Publishing{ContentType: "a/json;charset=UTF8"}, "{}", "Content-Type", "a/json;charset=utf-8"},
			{amqp.Publishing{ContentEncoding: "Cp1252"}, "{}", "Content-Type", "application/json; charset=windows-1252"},
			{amqp.Publishing{ContentEncoding: "cpickle"}, "{}", "Content-Type", "application/json"},
			{amqp.Publishing{ContentEncoding: "gzip, UTF-8"}, "\x1f\x8b", "Content-Encoding", "gzip"},
			{amqp.Publishing{Headers: celery, ContentEncoding: "utf-8"}, "\x1f\x8b", "Content-Encoding", "gzip"},
			{amqp.Publishing{Headers: celery, ContentEncoding: "utf-8"}, "\x78\x9c", "Content-Encoding", "deflate"},
			{amqp.Publishing{Headers: celery}, "{}", "Content-Encoding", ""},
			{amqp.Publishing{Timestamp: time.Unix(1700000000123, 0)}, "", "RabbitMQ-Timestamp", "2023-11-14T22:13:20.123Z"},
			{amqp.Publishing{Timestamp: time.Unix(1700000000123456, 0)}, "", "RabbitMQ-Timestamp", "2023-11-14T22:13:20.123456Z"},
		} {
			c.message.MessageId, c.message.Body = fmt.Sprint("m", i), []byte(c.body)
			story.Deliver(w, c.message)
			r := w.Requests()[i]
			w.Want(c.header+" and body of "+r.ID, []string{r.Header.Get(c.header), r.Body}, []string{c.want, c.body})
		}
		w.WantLogged(1, "a body is JSON, but its content type is not")
	})
}

func TestTheHeadersFileIsReadAgain(t *testing.T) {
	file := filepath.Join(t.TempDir(), "headers")
	write := func(text string) { must.Succeed(t, os.WriteFile(file, []byte(text), 0o600)) }
	write("content-type: text/first\n")
	story.RunUnbraked(t, []string{"FORWARD_HEADERS_FILE=" + file}, func(w *world.World, _ *world.Replica) {
		for i, step := range [][2]string{{"", "text/first"}, {"", "text/first"}, {"content-type: text/second\n", "text/second"}} {
			write(step[0])
			story.Deliver(w, amqp.Publishing{MessageId: fmt.Sprint("m", i), ContentType: "text/own"})
			w.Want("Content-Type", w.Requests()[i].Header["Content-Type"], []string{step[1]})
		}
		w.WantLogged(1, "FORWARD_HEADERS_FILE cannot be used")
	})
}

func TestAHeaderInAnotherCaseIsPointedOut(t *testing.T) {
	settings := []string{"FORWARD_URL=http://" + world.ServiceAddress + "/{header:Shop}?t={header:Topic}"}

	story.RunUnbraked(t, settings, func(w *world.World, _ *world.Replica) {
		story.Deliver(w,
			amqp.Publishing{MessageId: "path", Headers: amqp.Table{"shop": "a"}},
			amqp.Publishing{MessageId: "query", Headers: amqp.Table{"Shop": "a", "topic": "b"}},
		)
		w.WantText("the dead letter's line", fmt.Sprint(w.Logged("dead letter")), "there is shop: case counts")
		w.WantText("the log", fmt.Sprint(w.Logs()), "{header:Topic}", "there is topic: case counts")
	})
}

func TestUnusualResponsesHaveTheirOutcome(t *testing.T) {
	const fatal = "Fatal error: Uncaught"
	for name, c := range map[string]struct {
		reply   world.Reply
		outcome string
	}{
		"error page":      {world.Reply{Body: fatal}, "fail"},
		"late error":      {world.Reply{Body: strings.Repeat(" ", 64<<10-len(fatal)) + fatal}, "fail"},
		"later error":     {world.Reply{Body: strings.Repeat(" ", 64<<10) + fatal}, "fail"},
		"malformed error": {world.Reply{Raw: "HTTP/1.1 200 OK\r\noops\r\n\r\n" + fatal}, "fail"},
		"the action wins": {world.Reply{Body: fatal, Header: http.Header{"Delivery-Action": {"done"}}}, "done"},
		"error in a 400":  {world.Reply{Status: 400, Body: fatal}, "reject"},
		"413 for now":     {world.Reply{Status: 413, Header: http.Header{"Retry-After": {"1"}}}, "defer"},
		"quotes TLS":      {world.Reply{Status: 400, Body: "Client sent an HTTP request to an HTTPS server."}, "reject"},
	} {
		t.Run(name, func(t *testing.T) {
			story.RunUnbraked(t, []string{"QUEUE_ORDERS_FORWARD_FAIL_TEXT=Fatal error", "LOG_LEVEL=debug"}, func(w *world.World, _ *world.Replica) {
				w.Script("a", c.reply, world.Reply{})
				story.Deliver(w, world.Message("a"))
				w.WantLogged(1, "", "level=DEBUG", "attempt=1", "outcome="+c.outcome)
				w.WantSettled()
			})
		})
	}
}

func TestEachQueueUsesItsOwnSettings(t *testing.T) {
	const own = "QUEUE_EU_BILLS_"
	story.RunUnbraked(t, []string{
		"QUEUES= orders , eu.bills,", "PREFETCH=5000", own + "PREFETCH=3", own + "FORWARD_CONCURRENCY=1", own + "DEDUP_ID_FROM=json:/id",
		own + "FORWARD_URL=http://" + world.ServiceAddress + "/own/{queue}", own + "DEADLETTER_QUEUE=own.dead",
		own + "RETRY_MAX_ATTEMPTS=9", "RABBITONCE_" + own + "RETRY_MAX_ATTEMPTS=2", own + world.Fails500,
	}, func(w *world.World, r *world.Replica) {
		w.Script("bad", world.Reply{Status: 500})
		m := amqp.Publishing{MessageId: "m", Body: []byte(`{"id": "j"}`)}
		w.PublishTo("eu.bills", m, story.WithBodyOnly(`{"id": "j"}`), story.WithBodyOnly(`{"id": "bad"}`))
		story.Deliver(w, m)
		w.WantRequests("m #1 200", "j #1 200", "bad #1 500", "bad #2 500")
		w.Want("paths", []string{w.Requests("m")[0].Path, w.Requests("j")[0].Path}, []string{"/messages", "/own/eu.bills"})
		story.WantAddedHeaders(w, w.Broker.Messages("own.dead")[0], amqp.Table{"queue": "eu.bills", "reason": "attempts-exhausted"})
		q := r.Status().Queues
		w.Want("prefetches, one lowered, and concurrency", []int{q[0].Prefetch, q[1].Prefetch, q[1].Concurrency}, []int{60, 3, 1})
	})
}
