package story

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"rabbitonce/proxy/process/sidecar"
	"rabbitonce/proxy/test/kit/world"
)

// PublishingService publishes through a replica that consumes nothing. PUBLISH_TIMEOUT is 2 seconds.
type PublishingService struct {
	*world.Replica
	Handler http.Handler
}

// Post sends a request to /publish/PATH.
func (p PublishingService) Post(path string, header http.Header, body string) *httptest.ResponseRecorder {
	request := httptest.NewRequest(http.MethodPost, "http://localhost/publish/"+path, strings.NewReader(body))
	request.Header = header
	response := httptest.NewRecorder()
	p.Handler.ServeHTTP(response, request)
	return response
}

// Send returns the status, the reason and the time of the answer, such as "504 no-confirm 2s".
func (p PublishingService) Send(queue, id string) string {
	request := httptest.NewRequest(http.MethodPost, "http://localhost/publish/amq.default/"+queue, strings.NewReader("{}"))
	request.Header.Set("Idempotency-Key", id)
	began, response := time.Now(), httptest.NewRecorder()
	p.Handler.ServeHTTP(response, request)
	answer := struct{ Reason string }{"ok"}
	_ = json.Unmarshal(response.Body.Bytes(), &answer) //nolint:errcheck // a success has no body
	return fmt.Sprint(response.Code, " ", answer.Reason, " ", time.Since(began).Round(100*time.Millisecond))
}

// SendAtOnce makes n requests to each queue, and counts the answers.
func (p PublishingService) SendAtOnce(n int, queues ...string) map[string]int {
	var mu sync.Mutex
	var requests sync.WaitGroup
	counts := map[string]int{}
	for i, id := range world.IDs("burst", n*len(queues)) {
		requests.Go(func() {
			answer := p.Send(queues[i%len(queues)], id)
			mu.Lock()
			defer mu.Unlock()
			counts[answer]++
		})
	}
	requests.Wait()
	return counts
}

// StartPublishing declares the queues, which the service reaches by the default exchange.
func StartPublishing(t *testing.T, w *world.World, queues ...string) PublishingService {
	for _, queue := range queues {
		w.Declare(queue, nil)
	}
	r := w.Start("first", "QUEUES=", "FORWARD_URL=", "DEDUP_STORE=", "PUBLISH_TO=shop/#,amq.default/"+strings.Join(queues, ",amq.default/"))
	var running sync.WaitGroup
	running.Go(func() { r.Outbound.Run(t.Context()) })
	t.Cleanup(running.Wait)
	time.Sleep(time.Second)
	publishing := sidecar.NewPublishing(r.Cfg.Publish, r.Outbound, r.PublishMemory, r.Registry, r.Log)
	return PublishingService{r, &sidecar.Handler{Publishing: publishing}}
}

// PublishedAtOnce is what [PublishingService.Send] returns for a success without a wait.
const PublishedAtOnce = "200 ok 0s"
