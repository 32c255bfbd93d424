//go:build e2e

package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"rabbitonce/proxy/internal/dev/kit/fixture"
	"rabbitonce/proxy/internal/dev/kit/must"
	"rabbitonce/proxy/internal/dev/kit/testkit"
)

// publishOnly leaves out all that consuming needs.
var publishOnly = env{"QUEUES": "", "REDIS_URL": "", "FORWARD_URL": ""}

// sender is a service that publishes through a replica.
type sender struct {
	*replica
	base string // of the URLs
}

// startSender starts a replica that may publish to the stand's queue, and to a topic exchange of the same name that routes bound.#
// there. Unless settings say otherwise, no request times out.
func (s *stand) startSender(settings ...env) sender {
	s.Helper()
	s.Must(s.Client.DeclareExchange(s.Queue, "topic"))
	s.Must(s.Client.Bind(s.Queue, "bound.#", s.Queue))
	r := s.start(append([]env{{
		"PUBLISH_TO": s.Queue + "/#,absent/#,amq.default/" + s.Queue, "SIDECAR_ADDR": "127.0.0.1:0", "PUBLISH_TIMEOUT": "2m",
	}}, settings...)...)
	r.WaitLog("started")
	r.WaitLog("up", "part", "publishing")
	return sender{r, r.via("/publish/")}
}

// send publishes to the stand's exchange.
func (p sender) send(key, id, body string) string {
	return p.post(p.stand.Queue+"/"+key, body, http.Header{"Idempotency-Key": {id}})
}

// post returns the answer in short: "200 true" (routed), "404 no-exchange no" (published), or the client's error.
func (p sender) post(path, body string, header http.Header) string {
	request, err := http.NewRequestWithContext(p.stand.Ctx, http.MethodPost, p.base+path, strings.NewReader(body))
	if err != nil {
		return err.Error()
	}
	request.Header = header
	const headerTimeout = 5 * time.Second // of the listener
	began := time.Now()
	response, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(request)
	if err != nil && time.Since(began) >= headerTimeout && p.stand.Ctx.Err() == nil { // a stalled machine has the request closed unread
		return p.post(path, body, header)
	} else if err != nil {
		return err.Error()
	}
	defer response.Body.Close()
	var answer struct {
		Routed            bool
		Reason, Published string
	}
	if err := json.NewDecoder(response.Body).Decode(&answer); err != nil {
		return fmt.Sprint(response.StatusCode, " ", err)
	} else if answer.Reason == "" {
		return fmt.Sprint(response.StatusCode, answer.Routed)
	}
	return fmt.Sprint(response.StatusCode, " ", answer.Reason, " ", answer.Published)
}

const (
	wasRouted    = "200 true"
	wasUnrouted  = "422 unrouted no"
	copyUnrouted = "422 unrouted-copy unknown"
	noConfirm    = "504 no-confirm unknown"
	noRoom       = "503 no-room no"
	wasAway      = "503 broker-away no"
	wasBlocked   = "503 broker-blocked no"
)

// expect sends a small message and wants this answer.
func (p sender) expect(key, id, want string) {
	p.stand.Helper()
	p.stand.sameAnswer(p.send(key, id, "{}"), want)
}

func (s *stand) sameAnswer(got, want string) {
	s.Helper()
	must.Equal(s, "the answer", want, got)
}

// sendLater sends in the background.
func (p sender) sendLater(key, id, body string) <-chan string {
	answer := make(chan string, 1)
	go func() { answer <- p.send(key, id, body) }()
	return answer
}

// repeatUntilRouted follows the client's rule.
func (p sender) repeatUntilRouted(id string) {
	p.stand.Helper()
	p.stand.Until(id+" is published", func() (bool, error) {
		got := p.send("bound", id, "{}")
		return got == wasRouted, fmt.Errorf("answer %s", got)
	})
}

// sendAtOnce makes n concurrent requests, and returns how often each answer came.
func sendAtOnce(n int, send func(id string) string) map[string]int {
	var mu sync.Mutex
	var requests sync.WaitGroup
	counts := map[string]int{}
	for _, id := range fixture.IDs("burst", n) {
		requests.Go(func() {
			answer := send(id)
			mu.Lock()
			defer mu.Unlock()
			counts[answer]++
		})
	}
	requests.Wait()
	return counts
}

// shows waits until a path of the health listener answers 200 with all these words.
func (p sender) shows(path string, words ...string) {
	p.stand.Helper()
	p.stand.Must(p.WaitFor(p.stand.Ctx, path, func(code int, body []byte) bool { return code == http.StatusOK && holdsAll(string(body), words) }))
}

func (p sender) host() string {
	u, err := url.Parse(p.base)
	p.stand.Must(err)
	return u.Host
}

// holdConfirm holds the next confirm on its way to the replica.
func holdConfirm(l fixture.Proxies) *testkit.Barrier {
	return l.AMQP.Barrier(testkit.ToClient, testkit.BasicAck())
}
