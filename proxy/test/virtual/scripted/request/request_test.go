package request

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/config"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/world"
)

// wantRequestHeaders wants these headers in the only request of an ID. An empty value means that the header is absent.
func wantRequestHeaders(w *world.World, id string, want map[string]string) {
	requests := w.Requests(id)
	w.Want("POSTs of "+id, len(requests), 1)
	for _, r := range requests {
		for name, value := range want {
			w.Want(name+" of "+id, r.Header.Values(name), strings.FieldsFunc(value, func(c rune) bool { return c == '\n' }))
		}
	}
}

func TestForwardHeadersReachTheServiceAndNothingElse(t *testing.T) {
	const token = "s3cret-t0ken"
	headersFile := func(text string) string {
		file := filepath.Join(t.TempDir(), "headers")
		must.Succeed(t, os.WriteFile(file, []byte("Authorization: Bearer "+token+"\n"+text), 0o600))
		return "FORWARD_HEADERS_FILE=" + file
	}
	good, broken := headersFile("X-Tenant: {header:tenant}\r\nX-From: {queue}/{routing_key}\n"), headersFile("Bearer "+token+"\n")
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		w.Script("refused", world.Reply{Status: 400})
		w.Script("dropped", world.Reply{Drop: true})
		r := w.Start("first", good, "FORWARD_HEALTH_PATH=/healthz", "LOG_LEVEL=debug")
		w.PublishTo(world.Queue, amqp.Publishing{MessageId: "good", Headers: amqp.Table{"tenant": "Zürich"}})
		w.Publish("refused", "dropped")
		time.Sleep(time.Minute)
		w.Want("the health probe's header", w.Gets()[0].Header.Get("Authorization"), "Bearer "+token)
		wantRequestHeaders(w, "good", map[string]string{"Authorization": "Bearer " + token, "X-Tenant": "Z%C3%BCrich", "X-From": "orders/orders"})
		wantRequestHeaders(w, "refused", map[string]string{"X-Tenant": ""})
		w.WantDeadLetters("refused rejected", "dropped unknown-outcome")
		w.SetDown(world.ServiceAddress, true)
		w.Publish("late")
		time.Sleep(time.Minute)
		r.WantState("waiting", "service")

		_, problems := config.Parse([]string{"QUEUES=orders", "FORWARD_URL=http://" + world.ServiceAddress, broken})
		w.WantText("the problems of a broken file", fmt.Sprint(problems), "FORWARD_HEADERS", "line 2")
		status, _ := json.Marshal(r.Status())
		metrics, _ := r.Registry.Gather()
		must.Omit(t, fmt.Sprint(problems, string(status), metrics, w.Logs(), w.Broker.Messages(world.DeadLetterQueue)), token)
	})
}

func TestPlaceholdersAreEscapedAndCannotLeaveTheirSegment(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		w.Start("first", "FORWARD_IDEMPOTENCY_KEY=quoted", "FORWARD_BRAKE_AFTER=0",
			"FORWARD_URL=http://"+world.ServiceAddress+"/{queue}/{type}/{header:tenant}?key={routing_key}&id={id}&none={header:none}")
		w.PublishTo(world.Queue,
			amqp.Publishing{MessageId: `a"b/1`, Type: "order created", Headers: amqp.Table{"tenant": "ü/..x"}},
			amqp.Publishing{MessageId: "bare"},
			amqp.Publishing{MessageId: "dots", Type: "t", Headers: amqp.Table{"tenant": ".."}},
			amqp.Publishing{MessageId: "hidden", Type: "t", Headers: amqp.Table{"tenant": "a/../../admin"}}, // some servers decode slashes first
		)
		time.Sleep(time.Minute)
		w.WantOnce(`"a\"b/1"`)
		w.Want("the path", w.Requests()[0].Path, "/orders/order%20created/%C3%BC%2F..x?key=orders&id=a%22b%2F1&none=")
		w.WantDeadLetters("bare rejected", "dots rejected", "hidden rejected")
		for _, m := range w.Broker.Messages(world.DeadLetterQueue) {
			w.WantText("the error of "+m.ID, fmt.Sprint(m.Headers["x-rabbitonce-error"]), "FORWARD_URL")
		}
		w.WantSettled()
	})
}

func TestAnEnvelopesValueIsSentByteForByte(t *testing.T) {
	const value, plain = `{"id": 1.0, "text":"\u00e9 ü " }`, "application/json"
	massTransit := amqp.Publishing{
		MessageId: "a", ContentType: "application/vnd.masstransit+json",
		Body: []byte(`{"messageId":"m","messageType":["urn:message:Shop:Order"],` + "\n" + `  "message" : ` + value + ` ,"host":{}}`),
	}
	celery := amqp.Publishing{MessageId: "a", ContentType: plain, Body: []byte(`[["order-1", 9007199254740993], {"retry": false}, {"chain": null}]`)}
	encoded := celery
	encoded.ContentEncoding = "utf-8"
	for name, c := range map[string]struct {
		message                          amqp.Publishing
		pointer, setting, want, wantType string
	}{
		"MassTransit":  {massTransit, "/message", "", value, plain},
		"another type": {massTransit, "/message", "application/x-order", value, "application/x-order"},
		"one argument": {celery, "/0/0", "", `"order-1"`, plain},
		"Celery":       {encoded, "/0", "", `["order-1", 9007199254740993]`, plain + "; charset=utf-8"},
	} {
		world.RunCase(t, name, world.Options{}, func(t *testing.T, w *world.World) {
			w.Start("first", "FORWARD_BODY=json:"+c.pointer, "FORWARD_CONTENT_TYPE="+c.setting)
			w.PublishTo(world.Queue, c.message, amqp.Publishing{MessageId: "without", Body: []byte(`{"other":1}`)})
			time.Sleep(time.Minute)
			w.WantOnce("a")
			w.Want("the body", w.Requests()[0].Body, c.want)
			wantRequestHeaders(w, "a", map[string]string{"Content-Type": c.wantType, "Content-Length": strconv.Itoa(len(c.want))})
			w.WantDeadLetters("without rejected")
			w.Want("the dead letter's body", string(w.Broker.Messages(world.DeadLetterQueue)[0].Body), `{"other":1}`)
			w.WantSettled()
		})
	}
}

func TestTheContentTypeAndTheTraceOfAMessageArePassedOn(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		const trace = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
		w.Start("first", "FORWARD_CONTENT_TYPE=text/xml")
		w.PublishTo(world.Queue,
			amqp.Publishing{MessageId: "typed", ContentType: "application/json"},
			amqp.Publishing{MessageId: "untyped", Headers: amqp.Table{"traceparent": trace, "tracestate": "vendor=1"}},
		)
		time.Sleep(time.Second)
		wantRequestHeaders(w, "typed", map[string]string{"Content-Type": "application/json", "Traceparent": ""})
		wantRequestHeaders(w, "untyped", map[string]string{"Content-Type": "text/xml", "Traceparent": trace, "Tracestate": "vendor=1"})
	})
}

func TestHeadersBeyondWhatServersTakeAreLeftOut(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		headers := amqp.Table{}
		for _, name := range world.IDs("x", 200) {
			headers[name] = strings.Repeat("v", 100)
		}
		w.Start("first")
		w.PublishTo(world.Queue, amqp.Publishing{MessageId: "a", Headers: headers})
		time.Sleep(time.Second)
		w.WantOnce("a")
		size, count := 0, 0
		for name, values := range w.Requests()[0].Header {
			if strings.HasPrefix(name, "Rabbitmq-Header") {
				size, count = size+len(name)+len(values[0]), count+1
			}
		}
		if size > 6<<10 || size < 4<<10 || count > 49 {
			t.Errorf("%d headers with %d bytes", count, size)
		}
		if lines := w.Logged("headers of the message did not fit", "id=a"); len(lines) != 1 || lines[0].Fields["left_out"].(float64) < 100 {
			t.Errorf("log: %v", lines)
		}
	})
}
