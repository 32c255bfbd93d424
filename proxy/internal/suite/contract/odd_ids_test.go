package contract

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"
)

func TestPlaceholdersAreMissingIDs(t *testing.T) {
	t.Parallel()
	const zero = "00000000-0000-0000-0000-000000000000"
	values := []string{
		zero, "{" + zero + "}", "URN:UUID:" + zero, strings.Repeat("0", 32), "undefined", "NULL", "None", "nil", "NaN", "[object Object]",
	}
	for policy, outcome := range map[string]string{"deadletter": "dead_letter", "hash": "done"} {
		t.Run(policy, func(t *testing.T) {
			t.Parallel()
			b := newBench(t, env{"DEDUP_ID_FROM": missingSources, "DEDUP_ON_MISSING_ID": policy, "ORDERING": "key:header:x-id"})
			for _, v := range values {
				for n := range 2 {
					b.publish(amqp.Publishing{MessageId: v, Headers: amqp.Table{"x-id": v}, Body: fmt.Appendf(nil, `{"id":%q,"n":%d}`, v, n)})
				}
			}
			b.waitOutcomes(map[string]float64{outcome: float64(2 * len(values))})
			b.finish()
			for _, v := range values {
				if n := strings.Count(b.Logs.Text(), fmt.Sprintf(`"value":%q`, v)); n != 2 {
					t.Errorf("%s is logged %d times, want once as an ID and once as a key", v, n)
				}
			}
		})
	}
}

func TestMissingIDNamesItsCause(t *testing.T) {
	t.Parallel()
	b := newBench(t, env{"DEDUP_ID_FROM": "json:/messageId,header:X-Shopify-Webhook-Id"})
	causes := map[string]string{
		`{"messageId":"a","price":NaN}`: "no JSON at byte 26: NaN",
		`{"n":1,"MessageId":"private"}`: "there is `MessageId`: case counts",
		`"{\"messageId\":\"private\"}"`: "JSON in a JSON string",
		`{"messageId":"private", }`:     "a trailing comma",
		`{"messageId":private}`:         "no JSON at byte 14",
		`{"messageId":1,"messageId":2}`: "occurs twice",
		`{"messageId":"undefined"}`:     "`undefined`",
		"\x1f\x8b\x08":                  "gzip",
		"":                              "the body is empty",
		strings.Repeat("[", 10_001):     "deeper than 10,000",
	}
	for body := range causes {
		b.publish(amqp.Publishing{Body: []byte(body), Headers: amqp.Table{"x-shopify-webhook-id": "private"}})
	}
	b.publish(text("", "\ufeff"+`{"messageId":"a"}`))
	b.waitOutcomes(map[string]float64{"done": 1, "dead_letter": float64(len(causes))})
	for _, letter := range b.letters(len(causes)) {
		says(t, fmt.Sprint(letter.Headers["x-rabbitonce-error"]), causes[string(letter.Body)], "there is `x-shopify-webhook-id`: case counts")
	}
	b.finish()
	if strings.Contains(b.Logs.Text(), "private") {
		t.Error("the log shows data of a message")
	}
}

func TestIDOfSeveralPlaces(t *testing.T) {
	t.Parallel()
	b := newBench(t, env{"DEDUP_ID_FROM": "json:/source/file+json:/source/pos+json:/source/row", "DEDUP_ON_MISSING_ID": "forward"})
	for _, row := range []int{0, 1, 0} {
		b.publish(text("", fmt.Sprintf(`{"source":{"file":"bin.3","pos":154,"row":%d}}`, row)))
	}
	b.publish(text("", "")) // a tombstone
	b.waitOutcomes(map[string]float64{"done": 3, "duplicate": 1})
	says(t, fmt.Sprint(sortedNames(b.records())), ":bin.3+154+0", ":bin.3+154+1")
}

func TestSpansSurviveInvalidUTF8(t *testing.T) {
	t.Parallel()
	var exported atomic.Value
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		exported.Store(fmt.Sprint(exported.Load(), string(body)))
	}))
	t.Cleanup(receiver.Close)
	b := newBench(t, env{"OTEL_EXPORTER_OTLP_TRACES_ENDPOINT": receiver.URL})
	b.publish(text("ordinary", "a"), amqp.Publishing{MessageId: "odd\xffid", CorrelationId: "odd\xfetalk"})
	b.waitOutcomes(map[string]float64{"done": 2})
	b.finish()
	says(t, fmt.Sprint(exported.Load()), "ordinary", "odd?id", "odd?talk")
}

func TestOverlongSettingsAreRefused(t *testing.T) {
	t.Parallel()
	b := idleBench(t)
	for _, name := range []string{"DEDUP_PREFIX", "DEDUP_CONSUMER", "ADMIN_TOKEN"} {
		code, output := execute(t, b.env().with(env{name: strings.Repeat("x", 100_000)}))
		if code != 2 || len(output) > 2000 {
			t.Fatalf("%s: exit code %d, %d bytes of output", name, code, len(output))
		}
		says(t, output, name, "at most 4096")
	}
}
