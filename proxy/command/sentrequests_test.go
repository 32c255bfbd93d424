package command

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"rabbitonce/dedup/id"
	"rabbitonce/proxy/admin"
	"rabbitonce/proxy/pipeline"
)

// TestRequestsThatHangAreTold by name and age, until they end.
func TestRequestsThatHangAreTold(t *testing.T) {
	h, p := adminOf(t)
	q, now := p.Queues[0], time.Now()
	young, old := &pipeline.Message{Id: id.ID{Value: "young"}}, &pipeline.Message{Id: id.ID{Value: "old"}}
	q.UnderWay.Begin(young, now.Add(-time.Second), 1)
	q.UnderWay.Begin(old, now.Add(-time.Hour), 3)
	if s := q.Status(); s.InFlight != 2 || s.Oldest == nil || !s.Oldest.Equal(now.Add(-time.Hour)) {
		t.Errorf("%d under way, the oldest since %v", s.InFlight, s.Oldest)
	}
	answer := ask(h, http.MethodGet, "/queues/orders/messages", "").Body.String()
	if first, second := strings.Index(answer, `"old"`), strings.Index(answer, `"young"`); first < 0 || second < first || !strings.Contains(answer, `"attempt": 3`) {
		t.Errorf("the oldest does not come first:\n%s", answer)
	}
	text := queueText(admin.FailuresAnswer{Requests: q.InFlightRequests()}, now)
	for _, words := range []string{"old         1h0m0s ago  3", "young       1s ago", "no other message"} {
		if !strings.Contains(text, words) {
			t.Errorf("it does not say %q:\n%s", words, text)
		}
	}
	q.UnderWay.End(old)
	q.UnderWay.End(young)
	if s := q.Status(); s.InFlight != 0 || s.Oldest != nil {
		t.Errorf("%d under way, the oldest since %v", s.InFlight, s.Oldest)
	}
}
