package options

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/deadletters/redrive"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/testseed"
	"rabbitonce/proxy/test/kit/world"
)

// passedOn is a second consumed queue, to which the service publishes.
const passedOn = "passed-on"

var withPassedOn = world.Options{Environ: []string{"QUEUES=" + world.Queue + "," + passedOn, "FORWARD_BRAKE_AFTER=0"}}

// headerFromLines reads lines like "Name: value".
func headerFromLines(lines string) http.Header {
	header := http.Header{}
	for line := range strings.Lines(lines) {
		name, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), ": ")
		header.Add(name, value)
	}
	return header
}

// drawnMessage has properties and headers as the publishers of many frameworks set them.
func drawnMessage(random *rand.Rand, id string) amqp.Publishing {
	oneOf := func(all ...string) string { return all[random.IntN(len(all))] }
	text := func() (s string) {
		for range random.IntN(4) {
			s += oneOf("a", "müller", "東", "😀", " ", "%", "%41", "+", `"`, `\`, "\n", "\x00", ",", "/", "[1]", "sha256:")
		}
		return s
	}
	m := amqp.Publishing{
		MessageId: id + text(), Body: []byte("x" + id), CorrelationId: text(), Type: text(), AppId: text(), ReplyTo: text(),
		ContentType:     oneOf("", "application/json", "text/plain; charset=utf-16", "text/plain; a=5%"),
		ContentEncoding: oneOf("", "gzip", "utf-8", "binary", "latin1", "gzip, UTF-8", "identity", text()),
		Priority:        uint8(random.IntN(3)), Expiration: oneOf("", "86400000"), Headers: amqp.Table{},
		Timestamp: []time.Time{{}, time.Unix(1767323045, 0), time.Unix(-1, 0)}[random.IntN(3)],
	}
	for i := range []int{0, 3, 6, 60}[random.IntN(4)] {
		name := oneOf("tenant", "Tenant", "My_List", "cc", "traceparent", "baggage", "x-delay", "n"+text(), fmt.Sprint("h", i), fmt.Sprint("H", i))
		m.Headers[name] = []any{
			text(), int32(7), int64(1)<<53 + 1, 1.5, true, nil,
			[]byte{0xff},
			time.Unix(1767323045, 0),
			amqp.Decimal{Scale: 2, Value: 125},
			[]any{text(), 1},
			amqp.Table{text(): text()},
		}[random.IntN(11)]
	}
	if random.IntN(4) == 0 {
		m.Headers[oneOf("CC", "BCC")] = []any{"bystander"}
	}
	if random.IntN(4) == 0 {
		m.Headers["x-death"] = []any{amqp.Table{"queue": "elsewhere", "count": int64(1)}}
	}
	if random.IntN(8) == 0 {
		m.Headers["compression"] = "application/x-gzip" // Celery's
	}
	return m
}

// amqpHeadersIn returns the AMQP headers of a delivery as text, whichever HTTP header carries them. HTTP ignores the case of names.
func amqpHeadersIn(t *testing.T, header http.Header) map[string][]string {
	all := map[string][]string{}
	add := func(name, value string) {
		name = strings.ToLower(name)
		all[name] = slices.Sorted(slices.Values(append(all[name], value)))
	}
	decoded := func(name string) string {
		text, err := url.PathUnescape(header.Get(name))
		must.Succeed(t, err)
		return text
	}
	for name := range header {
		if own, ok := strings.CutPrefix(name, "Rabbitmq-Header-"); ok {
			add(own, decoded(name))
		} else if name == "Traceparent" || name == "Baggage" {
			add(name, header.Get(name))
		}
	}
	var members map[string]json.RawMessage
	must.Succeed(t, json.Unmarshal([]byte(cmp.Or(decoded("RabbitMQ-Headers"), "{}")), &members))
	for name, member := range members {
		text := string(member)
		_ = json.Unmarshal(member, &text) // only a string changes
		add(name, text)
	}
	return all
}

// setByPublisher leaves out what describes one delivery. That includes CC.
func setByPublisher(t *testing.T, header http.Header) map[string][]string {
	set := amqpHeadersIn(t, header)
	for name := range set {
		if name == "cc" || name == "x-death" || name == "x-delivery-count" || strings.HasPrefix(name, "x-rabbitonce-") {
			delete(set, name)
		}
	}
	for name := range strings.FieldsSeq(`Idempotency-Key Content-Type Content-Encoding RabbitMQ-Message-Id RabbitMQ-Correlation-Id RabbitMQ-Type
		RabbitMQ-App-Id RabbitMQ-Reply-To RabbitMQ-Content-Encoding RabbitMQ-Priority RabbitMQ-Timestamp`) {
		set[name] = header.Values(name)
	}
	return set
}

// Every second message has been a dead letter before its headers are passed on.
func TestWhatAPublisherSetSurvivesBeingPassedOn(t *testing.T) {
	const n = 300
	world.Run(t, withPassedOn, func(t *testing.T, w *world.World) {
		random := testseed.Rand(t)
		w.Handle(func(r world.Request) world.Reply {
			if r.Earlier == 0 && strings.HasSuffix(r.Body, "odd") {
				return world.Reply{Status: http.StatusUnprocessableEntity}
			}
			return world.Reply{}
		})
		for i := range n {
			w.PublishTo(world.Queue, drawnMessage(random, fmt.Sprint(i, []string{"even", "odd"}[i%2])))
		}
		w.Start("consumer")
		p := story.StartPublishing(t, w, passedOn, "bystander")
		time.Sleep(time.Minute)
		_, err := w.Redrive(redrive.Options{})
		must.Succeed(t, err)
		time.Sleep(time.Minute)

		first, before := map[string]http.Header{}, w.Requests()
		for _, r := range before {
			if r.Status == http.StatusOK {
				first[r.Body] = r.Header
				if answer := p.Post("amq.default/"+passedOn, r.Header, r.Body); answer.Code != http.StatusOK {
					t.Fatalf("%v got %s", r.Header, answer.Body)
				}
			}
		}
		time.Sleep(time.Minute)
		second := w.Requests()[len(before):]
		w.Want("deliveries", []int{len(first), len(second)}, []int{n, n})
		for _, r := range second {
			must.Equal(t, r.Body, setByPublisher(t, first[r.Body]), setByPublisher(t, r.Header))
			must.Omit(t, strings.ToLower(fmt.Sprint(r.Header)), "x-rabbitonce-", "x-death")
		}
		w.WantQueue("bystander", 0, 0)
	})
}

// Each case is the headers of a publish, and either those of its delivery or words of its refusal.
func TestAHeaderOfAPublishIsUsedOrRefused(t *testing.T) {
	const key, copied = "Idempotency-Key: a\n", "RabbitMQ-Queue: orders\n"
	for name, c := range map[string]struct{ path, sent, arrives, refusal string }{
		"UTF-8":   {sent: "Idempotency-Key: müller", arrives: "Idempotency-Key: m%C3%BCller"},
		"Latin-1": {sent: "Idempotency-Key: \"m\xfcller\"", arrives: "Idempotency-Key: m%C3%BCller"},
		"Latin-1 after a delivered key": {
			sent: "Idempotency-Key: m%C3%BCller/gepr\xfcft", arrives: "Idempotency-Key: m%C3%BCller/gepr%C3%BCft",
		},
		"Latin-1 elsewhere": {
			sent:    key + "RabbitMQ-Type: \xfc\nRabbitMQ-Header-A: %FC\nRabbitMQ-Headers: {\"_\xfc\":\"\xfc\"}\nBaggage: a=\xfc",
			arrives: "RabbitMQ-Type: %C3%BC\nRabbitMQ-Header-A: %C3%BC\nRabbitMQ-Headers: {\"_%C3%BC\":\"%C3%BC\"}\nRabbitMQ-Header-Baggage: a=%C3%BC",
		},
		"an unset variable": {sent: "Idempotency-Key: undefined", refusal: "400 missing-key unset"},
		"a zero UUID":       {sent: "RabbitMQ-Message-Id: 00000000-0000-0000-0000-000000000000", refusal: "400 missing-key unset"},
		"a blank key":       {sent: "Idempotency-Key: %20%00", refusal: "400 missing-key blank"},

		"a message ID":             {sent: "RabbitMQ-Message-Id: b", arrives: "Idempotency-Key: b"},
		"a message ID and a key":   {sent: key + "RabbitMQ-Message-Id: b", arrives: "Idempotency-Key: a\nRabbitMQ-Message-Id: a"},
		"a delivery without a key": {sent: copied + "RabbitMQ-Message-Id: b", refusal: "400 missing-key"},
		"a delivery's long key": {
			sent:    copied + "Idempotency-Key: " + strings.Repeat("a", 256),
			arrives: "Idempotency-Key: sha256%3A02d7160d77e18c6447be80c2e355c7ed4388545271702c50253b0914c65ce5fe",
		},
		"an encoding": {sent: key + "RabbitMQ-Content-Encoding: gzip", arrives: "Content-Encoding: gzip"},
		"a delivery that the service has unpacked": {
			sent: copied + key + "RabbitMQ-Content-Encoding: gzip", arrives: "Content-Encoding: \nRabbitMQ-Content-Encoding: ",
		},
		"a delivery with a new type": {
			sent: copied + key + "RabbitMQ-Content-Encoding: latin1\nContent-Type: text/plain", arrives: "Content-Type: text/plain",
		},
		"a delivery with a new trace": {
			sent: copied + key + "RabbitMQ-Header-Traceparent: old\nTraceparent: new", arrives: "Traceparent: new\nRabbitMQ-Header-Traceparent: ",
		},
		"a routing key":              {path: "shop/", sent: key + "RabbitMQ-Routing-Key: a", refusal: "400 invalid /publish/EXCHANGE/KEY"},
		"a delivery's routing key":   {path: "shop/", sent: copied + key + "RabbitMQ-Routing-Key: a", arrives: "RabbitMQ-Routing-Key: "},
		"no slash after an exchange": {path: "shop", sent: key, arrives: "RabbitMQ-Exchange: shop"},
		"an expiration with a unit":  {sent: key + "RabbitMQ-Expiration: 5s", refusal: "400 invalid milliseconds"},
		"another word for it":        {sent: key + "RabbitMQ-TTL: 5000", refusal: "400 invalid -Expiration"},
	} {
		world.RunCase(t, name, withPassedOn, func(t *testing.T, w *world.World) {
			w.Broker.DeclareExchange("shop", "direct")
			w.Broker.Bind("shop", "", passedOn)
			w.Start("consumer")
			answer := story.StartPublishing(t, w, passedOn).Post(cmp.Or(c.path, "amq.default/"+passedOn), headerFromLines(c.sent), "text")
			time.Sleep(time.Second)
			must.Contain(t, answer.Body.String(), strings.Fields(cmp.Or(c.refusal, `"routed":true`))...)
			requests := w.Requests()
			if arrived := len(requests) == 1; arrived != (c.refusal == "") {
				t.Fatalf("%d requests after %s", len(requests), answer.Body)
			}
			for name, want := range headerFromLines(c.arrives) {
				w.Want(name, requests[0].Header.Get(name), want[0])
			}
		})
	}
}

func TestAPublishedMessageExpiresAndPassesNoExpirationOn(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		w.Start("consumer")
		p := story.StartPublishing(t, w, world.Queue, "unread")
		for _, queue := range []string{world.Queue, "unread"} {
			w.Want(queue, p.Post("amq.default/"+queue, headerFromLines("Idempotency-Key: a\nRabbitMQ-Expiration: 5000"), "").Code, http.StatusOK)
		}
		w.Await("the delivery", func() bool { return len(w.Requests()) == 1 })
		header := w.Requests()[0].Header.Clone()
		header.Set("Idempotency-Key", "a/next")
		p.Post("amq.default/unread", header, "")
		time.Sleep(4 * time.Second)
		w.Want("before", story.IDsInQueue(w, "unread"), []string{"a", "a/next"})
		time.Sleep(time.Minute)
		w.Want("afterwards", story.IDsInQueue(w, "unread"), []string{"a/next"})
	})
}
