package advice

import (
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rabbitonce/dedup/id"
	"rabbitonce/proxy/test/kit/testseed"

	"github.com/google/go-cmp/cmp"
)

// publication is a message as it was published, and which message it is in truth.
type publication struct {
	identity int
	envelope id.Envelope
}

// traffic makes publications of one publisher: messages of their own, copies of earlier ones, and twins, which are messages of
// their own with the body of an earlier one.
type traffic struct {
	random *rand.Rand
	shape  id.Envelope
	orders int  // how many different orders the messages are about; 0: each is about another one
	copies int  // of 100
	again  bool // a copy is built again: it has new IDs where the publisher makes them as it sends
	twins  int  // of 100
	sent   []publication
}

func uuid(kind string, n int) string {
	sum := sha256.Sum256(fmt.Append(nil, kind, n))
	return fmt.Sprintf("%x-%x-%x-%x-%x", sum[:4], sum[4:6], sum[6:8], sum[8:10], sum[10:16])
}

// next publishes one message.
func (tr *traffic) next() publication {
	n := len(tr.sent)
	p := publication{n, tr.message(n, n)}
	switch earlier := n - 1 - tr.random.IntN(800); {
	case earlier < 0:
	case tr.random.IntN(100) < tr.copies:
		p = publication{tr.sent[earlier].identity, tr.sent[earlier].envelope}
		if tr.again {
			body := p.envelope.Body
			p.envelope = tr.message(p.identity, n)
			p.envelope.Body = body
		}
	case tr.random.IntN(100) < tr.twins && !strings.Contains(string(tr.shape.Body), publisherUUID): // which would be a copy
		p.envelope.Body = tr.sent[earlier].envelope.Body
	}
	tr.sent = append(tr.sent, p)
	return p
}

// message is the shape with fresh values: of the message itself, of a conversation of five, of the order, of the moment.
func (tr *traffic) message(identity, sending int) id.Envelope {
	order := 1000 + identity
	if tr.orders > 0 {
		order = 1000 + tr.random.IntN(tr.orders)
	}
	fresh := strings.NewReplacer(
		publisherUUID, uuid("0001", sending), conversationUUID, uuid("0002", sending/5), "9a3d2c1b-0000-4000-8000-1234567890ab", uuid("0003", sending),
		"1449332658174590977", fmt.Sprint(1449332658174590977+sending), "42", fmt.Sprint(order),
		"2026-01-05T10:00:00Z", time.Unix(int64(1_800_000_000+sending/3), 0).UTC().Format(time.RFC3339), "2026-01-05 10:00:00:000000", fmt.Sprint(sending/3),
		"00-113ad9c4e42b27583ae98ba698d54255-e3743e35ff56f219-01", "00-"+uuid("0004", sending),
	)
	e := tr.shape
	e.MessageID, e.CorrelationID, e.Body = fresh.Replace(e.MessageID), fresh.Replace(e.CorrelationID), []byte(fresh.Replace(string(e.Body)))
	e.Headers = map[string]any{}
	for name, value := range tr.shape.Headers {
		switch v := value.(type) {
		case string:
			e.Headers[name] = fresh.Replace(v)
		case []byte:
			e.Headers[name] = []byte(fresh.Replace(string(v)))
		default:
			e.Headers[name] = v
		}
	}
	if e.Headers["cap-corr-id"] != nil {
		e.Headers["cap-corr-id"] = fmt.Sprint(sending / 5)
	}
	return e
}

// truth reports whether the IDs at a place identify the messages: equal for duplicates, different otherwise.
func (tr *traffic) truth(place string) error {
	ids, messages := map[string]int{}, map[int]string{}
	sources := id.ParseSources(place)
	for i, p := range tr.sent {
		got, found := sources.Identify(p.envelope)
		if !found {
			return fmt.Errorf("message %d has none", i)
		}
		if other, taken := ids[got.Value]; taken && other != p.identity {
			return fmt.Errorf("messages %d and %d have %q", other, p.identity, got.Value)
		}
		if own, known := messages[p.identity]; known && own != got.Value {
			return fmt.Errorf("a copy of message %d has %q and not %q", p.identity, got.Value, own)
		}
		ids[got.Value], messages[p.identity] = p.identity, got.Value
	}
	return nil
}

// isLongRun is set by the build tag long.
var isLongRun bool

// Every publisher's messages, with copies of every kind among them: advice is never wrong, and where copies keep their ID it is
// given.
func TestAdviceIsNeverWrong(t *testing.T) {
	noAdvice := map[string]bool{
		// A correlation ID alone may be that of a conversation, and a bare "id" that of a customer: only the publisher knows.
		"EasyNetQ": true, "Debezium Server, outbox event router": true, "MQTT 3.1.1 clients": true,
		// Nor can the traffic show that a pattern occurs only once for an order.
		"json:/pattern+json:/data/orderId": true,
		// The advisor does not know these libraries' places for an ID, so it names them as candidates and leaves the choice.
		"Knative": true, "Dramatiq": true, "Taskiq": true,
	}
	tried := map[string]bool{}
	for _, m := range publisherMessages() {
		if shape := fmt.Sprint(m.envelope); tried[shape] {
			continue
		}
		tried[fmt.Sprint(m.envelope)] = true
		if !isLongRun && len(tried)%16 != 1 { // a sample of the publishers
			continue
		}
		if m.envelope.Body == nil { // nothing but an ID
			m.envelope.Body = []byte(`{"orderId":42}`)
		}
		for name, tr := range map[string]*traffic{
			"no copies":             {},
			"few orders":            {orders: 300},
			"copies":                {copies: 3},
			"copies, few orders":    {copies: 3, orders: 300},
			"copies with new IDs":   {copies: 3, again: true},
			"twins":                 {twins: 3},
			"twins and copies":      {twins: 2, copies: 2},
			"twins and new IDs":     {twins: 2, copies: 2, again: true},
			"half of them copies":   {copies: 45},
			"some orders and twins": {orders: 2000, twins: 3},
		} {
			t.Run(m.publisher+" "+m.from+"/"+name, func(t *testing.T) {
				t.Parallel()
				tr.random, tr.shape = testseed.Rand(t), m.envelope
				if m.want != publisherUUID && tr.again || strings.HasPrefix(m.from, "message-id,header") {
					return // this shape has one ID, and the publisher keeps it
				}
				l := NewLearner(id.ParseSources("message-id,header:x-message-id"))
				for range 600 {
					p := tr.next()
					l.Learn(&p.envelope)
				}
				a := l.Advice()
				t.Log(a.Verdict, a.Place)
				if a.Verdict == Use {
					for range 600 {
						tr.next()
					}
					if err := tr.truth(a.Place); err != nil {
						t.Errorf("%s: %v", a.Text, err)
					}
				}
				if a.Verdict != Use && tr.copies == 3 && !tr.again && !noAdvice[m.publisher] && !noAdvice[m.from] {
					t.Errorf("no advice: %s", a.Text)
				}
			})
		}
	}
}

// Queues that look as if they had an ID, or as if they had none.
func TestAdviceOnOddQueues(t *testing.T) {
	random := testseed.Rand(t)
	for name, c := range map[string]struct {
		message func(n int) id.Envelope
		want    Verdict
		place   string
		words   string // in the text
	}{
		"a plain ID": {func(n int) id.Envelope {
			return id.Envelope{MessageID: uuid("1", n), Body: []byte(`{"tick":1}`)} // and equal bodies
		}, Use, "message-id", "No ID was repeated"},
		"one in a hundred has none": {func(n int) id.Envelope {
			if n%100 == 99 {
				return id.Envelope{Body: fmt.Append(nil, n)}
			}
			return id.Envelope{MessageID: uuid("1", n), Body: fmt.Append(nil, n)}
		}, None, "", "message-id is missing in 20"},
		"a counter that begins again": {func(n int) id.Envelope {
			return id.Envelope{MessageID: fmt.Sprint(n % 1700), Body: fmt.Append(nil, n)}
		}, None, "", "message-id is reused with different content in 300"},
		"calls": {func(n int) id.Envelope {
			return id.Envelope{CorrelationID: uuid("1", n), Body: fmt.Append(nil, n)}
		}, Undecided, "", "use DEDUP_ID_FROM=message-id,correlation-id"},
		"events and calls": {func(n int) id.Envelope {
			if n%2 == 0 {
				return id.Envelope{CorrelationID: uuid("1", n), Body: fmt.Append(nil, n)}
			}
			return id.Envelope{MessageID: uuid("2", n), Body: fmt.Append(nil, n)}
		}, None, "", "use DEDUP_ID_FROM=message-id,correlation-id"},
		"requests and replies": {func(n int) id.Envelope {
			return id.Envelope{CorrelationID: uuid("1", n/2), Type: []string{"request", "reply"}[n%2], Body: fmt.Append(nil, n)}
		}, None, "", "correlation-id is reused with different content"},
		"a saga's time-outs": {func(n int) id.Envelope { // two of each saga, with the same body
			return id.Envelope{MessageID: uuid("1", n), CorrelationID: uuid("2", n/2), Body: fmt.Appendf(nil, `{"timeout":true,"saga":"%d"}`, n/2)}
		}, Undecided, "", "message-id has an ID for each message, but 1000 messages repeat"},
		"the number of an order": {func(n int) id.Envelope {
			return id.Envelope{Body: fmt.Appendf(nil, `{"orderId":"%d","placed":"2026-01-05T10:00:00.%09dZ"}`, n+1, n)}
		}, Undecided, "", "json:/orderId differs whenever the content differs, but may identify an entity"},
		"only a time": {func(n int) id.Envelope {
			return id.Envelope{Body: fmt.Appendf(nil, `{"at":%d,"value":%d}`, n+1, random.IntN(5))}
		}, None, "", "no place has a unique ID for each of 2000 messages. "},
		"only a trace": {func(n int) id.Envelope {
			return id.Envelope{Headers: map[string]any{"traceparent": uuid("1", n), "x-trace-id": uuid("2", n)}, Body: fmt.Append(nil, n)}
		}, None, "", "Have the publisher send a message_id. If two values together name one event, join them"},
		"no JSON": {func(n int) id.Envelope {
			return id.Envelope{Body: fmt.Appendf(nil, "<order id='%d'/>", n)}
		}, None, "", "Have the publisher send a message_id. If two values together name one event, join them"},
		"a new ID each time it is sent": {func(n int) id.Envelope {
			return id.Envelope{MessageID: uuid("1", n), Body: fmt.Append(nil, n-n%50/49)} // each 50th is sent again
		}, Undecided, "", "40 messages repeat earlier content or another ID, and only 0 repeat this ID"},
		"two IDs that differ": {func(n int) id.Envelope {
			return id.Envelope{MessageID: uuid("1", n), Headers: map[string]any{"x-event-id": uuid("2", n-n%50/49)}, Body: fmt.Append(nil, n-n%50/49)}
		}, Undecided, "", "message-id has an ID for each message"},
		"too few": {func(n int) id.Envelope {
			return id.Envelope{MessageID: uuid("1", n), Body: fmt.Append(nil, n)}
		}, Learning, "", "400 messages were seen"},
		"places without end": {func(n int) id.Envelope {
			return id.Envelope{MessageID: uuid("1", n), Headers: map[string]any{fmt.Sprintf("x-%d-id", n): n}, Body: fmt.Appendf(nil, `{"f%d":%d}`, n, n)}
		}, Use, "message-id", "all 2000"},
	} {
		t.Run(name, func(t *testing.T) {
			random = testseed.Rand(t) // so that the order of the cases does not matter
			l := NewLearner(id.ParseSources("message-id,header:x-message-id"))
			messages := 2000
			if c.want == Learning {
				messages = 400
			}
			for n := range messages {
				e := c.message(n)
				l.Learn(&e)
			}
			a := l.Advice()
			if a.Verdict != c.want || a.Place != c.place || !strings.Contains(a.Text, c.words) {
				t.Errorf("%v %q: %s", a.Verdict, a.Place, a.Text)
			}
			if len(l.places) > maxPlaces {
				t.Errorf("%d places are kept", len(l.places))
			}
			for _, p := range a.Places {
				if strings.Contains(p.Place, "-1-") || strings.HasPrefix(p.Place, "json:/f") {
					t.Errorf("it shows what publishers have as keys: %s", p.Place)
				}
			}
		})
	}
}

// A counter that begins again long after its value was seen is found by the sample.
func TestTheSampleRemembersForGood(t *testing.T) {
	l := NewLearner(id.ParseSources("message-id"))
	for n := range 40_000 {
		l.Learn(&id.Envelope{MessageID: fmt.Sprint(n % 20_000), Body: fmt.Append(nil, n)})
	}
	if a := l.Advice(); a.Verdict != None {
		t.Errorf("%v: %s", a.Verdict, a.Text)
	}
	if p := l.places["message-id"]; len(p.sample) > sampleSize || len(p.current)+len(p.previous) > 2*windowSize {
		t.Errorf("%d values in the sample, %d in the window", len(p.sample), len(p.current)+len(p.previous))
	}
}

func TestPlacesOfAMessage(t *testing.T) {
	var got []string
	for _, f := range fieldsOf(&id.Envelope{
		MessageID: "m", CorrelationID: " ", Headers: map[string]any{"a,b": "x", "n": int32(7), "zero": int32(0), "t": true, "text": "v"},
		Body: []byte(`{"id":1,"zero":0,"a/b":"x","deep":{"id":"y","list":[{"id":2}],"d":{"d":{"d":{"id":3}}}},"none":null,"empty":""}`),
	}) {
		got = append(got, f.place+"="+f.value)
	}
	want := []string{"message-id=m", "header:n=7", "header:text=v", "json:/a~1b=x", "json:/deep/id=y", "json:/id=1"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
	for _, place := range got {
		name, value, _ := strings.Cut(place, "=")
		e := id.Envelope{MessageID: "m", Headers: map[string]any{"n": int32(7), "text": "v"}, Body: []byte(`{"id":1,"a/b":"x","deep":{"id":"y"}}`)}
		if got, found := id.ParseSources(name).Identify(e); !found || got.Value != value {
			t.Errorf("%s finds %q", name, got.Value)
		}
	}
}

func TestNamesOfIDs(t *testing.T) {
	for place, want := range map[string]bool{
		"message-id": true, "header:id": true, "header:x-message-id": true, "header:cap-msg-id": true, "header:NServiceBus.MessageId": true, "header:cloudEvents:id": true,
		"header:cloudEvents_id": true, "json:/id": true, "json:/orderId": true, "json:/order_id": true, "json:/eventUUID": true, "json:/data/id": true, "json:/orderNo": true,
		"header:traceparent": false, "json:/traceid": false, "json:/paid": false, "json:/valid": false, "header:x-signature": false, "json:/time": false, "json:/created_at": false,
		"json:/monkey": false, "header:x-session-id": false, "json:/span_id": false,
	} {
		if hasIDName(place) != want {
			t.Errorf("%s: %v", place, !want)
		}
	}
}

func TestAdviceNoticesSchedules(t *testing.T) {
	for _, c := range []struct {
		others   int
		interval time.Duration
		want     Verdict
	}{{0, time.Hour, Learning}, {600, 24 * time.Hour, Undecided}, {600, time.Minute, Use}} {
		synctest.Test(t, func(t *testing.T) {
			l := NewLearner(id.ParseSources("message-id"))
			for n := range c.others {
				l.Learn(&id.Envelope{MessageID: uuid("other", n), Body: fmt.Append(nil, n)})
			}
			for range 2 {
				l.Learn(&id.Envelope{MessageID: uuid("schedule", 0), Body: []byte("report")})
				time.Sleep(c.interval)
			}
			if a := l.Advice(); a.Verdict != c.want || strings.Contains(a.Text, "schedule") != (c.want != Use) {
				t.Errorf("%+v: %s: %s", c, a.Verdict, a.Text)
			}
		})
	}
}
