package e2e

import (
	"encoding/hex"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"
	spans "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"

	"rabbitonce/proxy/internal/kit/fixture"
	"rabbitonce/proxy/internal/kit/testkit"
)

// Catches: spans that are lost at a shutdown, a trace that a wait queue, a dead letter or a redelivery tears apart, a receiver
// that holds messages up.
func TestTraces(t *testing.T) {
	t.Parallel()
	var mu sync.Mutex
	posts := map[string]int{} // of a trace
	waits := map[string]int{}
	brokers := map[string]bool{} // the addresses that deliveries came from
	receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		var data spans.TracesData
		if err := proto.Unmarshal(body, &data); err != nil {
			w.WriteHeader(http.StatusBadRequest)
			return
		}
		mu.Lock()
		defer mu.Unlock()
		for _, rs := range data.ResourceSpans {
			for _, scope := range rs.ScopeSpans {
				for _, span := range scope.Spans {
					switch trace := hex.EncodeToString(span.TraceId); span.Kind {
					case spans.Span_SPAN_KIND_CLIENT:
						posts[trace]++
					case spans.Span_SPAN_KIND_CONSUMER:
						waits[trace]++
						for _, a := range span.Attributes {
							if a.Key == "server.address" {
								brokers[a.Value.GetStringValue()] = true
							}
						}
					}
				}
			}
		}
	}))
	t.Cleanup(receiver.Close)
	s := newStand(t, fixture.ForPrefix("failing", testkit.Action{Status: 500}))
	r := s.start(env{
		"OTEL_EXPORTER_OTLP_TRACES_ENDPOINT": receiver.URL, "RETRY_HOLD": "500ms", "RETRY_BACKOFF": "1s", "RETRY_MAX_ATTEMPTS": "2",
	})
	const done, dead = "0af7651916cd43dd8448eb211c80319c", "1af7651916cd43dd8448eb211c80319c"
	for id, trace := range map[string]string{"fine": done, "failing": dead} {
		p := fixture.Message(id)
		p.Headers = amqp.Table{"traceparent": "00-" + trace + "-b7ad6b7169203331-01"}
		s.publishOne(p)
	}
	s.Answered("fine")
	letter := s.DeadLetter("failing", "attempts-exhausted")
	if got, _ := letter.Headers["traceparent"].(string); !strings.Contains(got, dead) {
		t.Errorf("the dead letter has traceparent %q", got)
	}
	r.Terminate() // which sends what has not left yet
	s.Settled()
	mu.Lock()
	defer mu.Unlock()
	if len(brokers) != 1 || !brokers["127.0.0.1"] {
		t.Errorf("deliveries came from %v", brokers)
	}
	if posts[done] != 1 || waits[done] != 1 || posts[dead] != 2 || waits[dead] != 2 {
		t.Errorf("requests %v, deliveries %v: want one of each, and two of each over a wait queue", posts, waits)
	}
}

// publishOne publishes a message as it stands.
func (s *stand) publishOne(p amqp.Publishing) {
	s.Helper()
	s.Must(s.Client.PublishTo(s.Ctx, s.Queue, p))
}
