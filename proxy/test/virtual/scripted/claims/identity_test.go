package claims

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

func withIDHeader(value any) amqp.Publishing {
	return amqp.Publishing{Headers: amqp.Table{"x-id": value}}
}

// oddIDs are IDs that are all different, byte for byte, and that something on the way could take for one another, cut
// or refuse. All are valid UTF-8.
func oddIDs() []string {
	long := strings.Repeat("0123456789abcdef", 640) // 10 KiB
	return []string{
		"6fa459ea-ee8a-3ca4-894e-db77e160355e", "6FA459EA-EE8A-3CA4-894E-DB77E160355E", "{6fa459ea-ee8a-3ca4-894e-db77e160355e}",
		"a", "A", " a", "a ", "a\t", "a\x00", "\x00a", "a\r\n", "a\r\nX-Injected: 1", "a\nb",
		"é", "e\u0301", "ﬁ", "fi", "🐇", "🐇\u200d", "日本", "a/b", "a%2Fb", "a%252Fb", "a:b", "a%3Ab", "a,b", `a"b`, `a\b`, "0", "00", "0.0", "null-1", "{id}",
		strings.Repeat("x", 199), strings.Repeat("x", 200), strings.Repeat("x", 201), strings.Repeat("x", 255),
		strings.Repeat("ü", 127), long, long + "0", long + "1", strings.ToUpper(long), "sha256:" + strings.Repeat("0", 64),
	}
}

// Two copies of each ID cause one request, under the key that docs/5-reference/http.md describes.
func TestIDsAreByteExact(t *testing.T) {
	for from, message := range map[string]func(id string) amqp.Publishing{
		"message-id":     func(id string) amqp.Publishing { return amqp.Publishing{MessageId: id} },
		"correlation-id": func(id string) amqp.Publishing { return amqp.Publishing{CorrelationId: id} },
		"header:x-id":    func(id string) amqp.Publishing { return withIDHeader(id) },
		"json:/id": func(id string) amqp.Publishing {
			body, _ := json.Marshal(map[string]string{"id": id})
			return amqp.Publishing{Body: body}
		},
	} {
		t.Run(from, func(t *testing.T) {
			story.RunUnbraked(t, []string{"DEDUP_ID_FROM=" + from}, func(w *world.World, r *world.Replica) {
				var want, got []string
				for _, id := range oddIDs() {
					if len(id) > 255 && !strings.Contains(from, ":") { // more than a property can hold
						continue
					}
					w.PublishTo(world.Queue, message(id), message(id))
					if len(url.PathEscape(id)) > 512 {
						id = fmt.Sprintf("sha256:%x", sha256.Sum256([]byte(id)))
					}
					want = append(want, id)
				}
				time.Sleep(time.Minute)
				for _, request := range w.Requests() {
					id, _ := url.PathUnescape(request.ID)
					got = append(got, id)
				}
				w.Want("IDs from "+from, slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want)))
				r.WantMetric(`rabbitonce_deliveries_total{outcome="duplicate"}`, float64(len(want)))
			})
		})
	}
}

func TestWhichMessagesAreDuplicates(t *testing.T) {
	type all = []amqp.Publishing
	full := amqp.Publishing{
		MessageId: "m", CorrelationId: "c", Type: "t", Headers: amqp.Table{"x-message-id": "x", "X-Other": int64(12)}, Body: []byte(`{"lines": [{"id": 1}, {"id": 22}]}`),
	}
	row := func(n int) amqp.Publishing { return story.WithBodyOnly(fmt.Sprintf(`{"file":"bin.3","row":%d}`, n)) }
	for name, c := range map[string]struct {
		from     string
		messages all
		keys     []string
	}{
		"the default":      {"", all{full, {Headers: amqp.Table{"x-message-id": "x"}}}, []string{"m", "x"}},
		"the first found":  {"header:x-other, json:/lines, json:/lines/01/id, json:/lines/1/id, message-id", all{full}, []string{"22"}},
		"other properties": {"", all{full, {MessageId: "m", Body: full.Body}}, []string{"m"}},
		"not UTF-8": {
			"header:x-id",
			all{withIDHeader([]byte{0xff, 0xfe}), withIDHeader("\xff\xfd"), withIDHeader("caf\xe9"), withIDHeader("caf\xe8")},
			[]string{"%FF%FE", "%FF%FD", "caf%E9", "caf%E8"},
		},
		"a number as text": {"header:x-id", all{withIDHeader(int64(-7)), withIDHeader("-7")}, []string{"-7"}},
		"large numbers": {
			"json:/id",
			all{story.WithBodyOnly(`{"id": 9007199254740993}`), story.WithBodyOnly(`{"id": 9007199254740992}`)},
			[]string{"9007199254740993", "9007199254740992"},
		},
		"a byte order mark": {"json:/id", all{story.WithBodyOnly("\ufeff" + `{"id":"a"}`)}, []string{"a"}},
		"several places":    {"json:/file+json:/row", all{row(0), row(1)}, []string{"bin.3+0", "bin.3+1"}},
		"sources stay apart": {
			"message-id,correlation-id,header:x-id,json:/id",
			all{{MessageId: "a"}, {CorrelationId: "a"}, withIDHeader("a"), story.WithBodyOnly(`{"id": "a"}`), {MessageId: "a", CorrelationId: "b"}},
			[]string{"a", "a", "a", "a"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			story.RunUnbraked(t, []string{"DEDUP_ID_FROM=" + c.from}, func(w *world.World, _ *world.Replica) {
				story.Deliver(w, append(c.messages, c.messages...)...)
				story.WantKeys(w, c.keys...)
				w.WantFinished()
			})
		})
	}
}

func TestAHashCoversRouteTypeAndBody(t *testing.T) {
	story.RunUnbraked(t, []string{"DEDUP_ID_FROM=hash"}, func(w *world.World, r *world.Replica) {
		w.Broker.DeclareExchange("shop", "fanout")
		w.Broker.Bind("shop", "", world.Queue)
		w.Broker.Send("shop", world.Queue, story.WithBodyOnly("one"))
		w.Broker.Send("shop", "another key", story.WithBodyOnly("one"))
		story.Deliver(w, story.WithBodyOnly("one"), story.WithBodyOnly("two"),
			amqp.Publishing{Body: []byte("one"), Type: "t"}, amqp.Publishing{Body: []byte("one"), MessageId: "a copy"})
		r.WantMetric(`rabbitonce_deliveries_total{outcome="done"}`, 5)
		r.WantMetric(`rabbitonce_deliveries_total{outcome="duplicate"}`, 1)
	})
}

func TestProcessesWithOneConsumerNameShareRecords(t *testing.T) {
	story.RunUnbraked(t, []string{"DEDUP_CONSUMER=bill:ing%"}, func(w *world.World, r *world.Replica) {
		w.Declare("mirror", nil)
		w.Start("second", "QUEUES=mirror")
		w.PublishTo("mirror", world.Message("a"))
		story.Deliver(w, world.Message("a"))
		r.WantAdmin("GET /queues/orders/messages/a", http.StatusOK, `"key": "rabbitonce:bill%3Aing%25:a"`)
		w.WantOnce("a")
		w.WantSettled()
	})
}

func TestQueuesOfOneNameInTwoVirtualHostsKeepSeparateRecords(t *testing.T) {
	world.Run(t, world.Options{}, func(_ *testing.T, w *world.World) {
		story.EditFrames(w, func(f story.ClientFrame) []byte { // connection.open: the broker has only the virtual host /
			return bytes.Replace(f, []byte("\x00\x0a\x00\x28\x01b"), []byte("\x00\x0a\x00\x28\x01/"), 1)
		})
		for name, vhost := range map[string]string{"first": "", "second": "b"} {
			r := w.Start(name, "RABBITMQ_URL=amqp://guest:guest@"+world.BrokerAddress+"/"+vhost)
			story.Deliver(w, world.Message("a"), world.Message("a"))
			r.Stop()
		}
		w.WantOnce("a", "a")
	})
}

// An ID that comes with another body is a publisher's mistake. The first message is not disturbed, whether in flight or done.
func TestAnotherBodyUnderOneIDIsAConflict(t *testing.T) {
	original, other := world.Message("a"), amqp.Publishing{MessageId: "a", Body: []byte("another")}
	t.Run("by default", func(t *testing.T) {
		story.RunUnbraked(t, nil, func(w *world.World, _ *world.Replica) {
			w.Start("second") // knows the original only from the store
			w.Script("a", world.Reply{Delay: 10 * time.Second})
			w.Publish("a")
			time.Sleep(time.Second)
			story.Deliver(w, other, other, original)
			w.WantDeadLetters("a conflict", "a conflict")
			record, dead := w.Record("a"), w.Broker.Messages(world.DeadLetterQueue)[0]
			story.Deliver(w, other, original, dead.Publishing)
			w.WantDeadLetters(slices.Repeat([]string{"a conflict"}, 4)...)
			w.Want("the record", w.Record("a"), record)
			w.Want("bodies", []string{w.Requests()[0].Body, string(dead.Body)}, []string{"body of a", "another"})
			w.WantOnce("a")
			w.WantSettled()
		})
	})
	t.Run("as a duplicate", func(t *testing.T) {
		story.RunUnbraked(t, []string{"DEDUP_ON_CONFLICT=duplicate"}, func(w *world.World, _ *world.Replica) {
			story.Deliver(w, original, other)
			w.WantOnce("a")
			w.WantFinished()
		})
	})
}
