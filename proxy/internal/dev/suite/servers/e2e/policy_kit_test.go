//go:build e2e

package e2e

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"

	amqp "github.com/rabbitmq/amqp091-go"
)

type object = map[string]any

// manage asks the management API, which costs far less than rabbitmqctl. It decodes the answer into out, unless that is nil.
func (s *stand) manage(method, path string, in, out any) {
	s.Helper()
	body, err := json.Marshal(in)
	s.Must(err)
	request, err := http.NewRequestWithContext(s.Ctx, method, s.Broker.ManagementURL+"/api/"+path, bytes.NewReader(body))
	s.Must(err)
	request.SetBasicAuth("guest", "guest")
	request.Header.Set("Content-Type", "application/json")
	response, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}).Do(request)
	s.Must(err)
	defer response.Body.Close()
	answer, err := io.ReadAll(response.Body)
	if s.Must(err); response.StatusCode/100 != 2 {
		s.Fatalf("%s %s: %s %s", method, path, response.Status, answer)
	}
	if out != nil {
		s.Must(json.Unmarshal(answer, out))
	}
}

// underPolicy sets the stand's policy on the queues whose names are that of the stand's queue followed by this pattern.
func (s *stand) underPolicy(suffix string, definition object) {
	s.Helper()
	s.manage(http.MethodPut, "policies/%2F/"+url.PathEscape(s.Queue),
		object{"pattern": "^" + regexp.QuoteMeta(s.Queue) + suffix, "definition": definition, "apply-to": "queues"}, nil)
}

// withPolicies lets a replica read them.
func (s *stand) withPolicies() env { return env{"RABBITMQ_MANAGEMENT_URL": s.Broker.ManagementURL} }

// namesDanger wants the stand's policy, a key and a queue in the log, the metrics and from check.
func (r *replica) namesDanger(settings env, action, queue, key string) {
	s := r.stand
	s.Helper()
	r.WaitLog(riskLine, "policy", s.Queue, "key", key, "affected_queue", queue, "action", action)
	r.WaitMetric(fmt.Sprintf(`rabbitonce_queue_danger{action=%q,affected_queue=%q,key=%q,policy="{queue}",queue="{queue}"}`, action, queue, key), 1)
	level := map[string]string{"warn": "warn", "refuse": "FAIL"}[action]
	line := regexp.MustCompile(`(?m)^` + level + ` .*the policy ` + regexp.QuoteMeta(s.Queue) + ` sets ` + key + ` .* on the queue ` + regexp.QuoteMeta(queue) + `:`)
	if got := r.command(s.Settings(s.withPolicies(), settings), "check", "--timeout", "1m"); !line.MatchString(got.out) {
		s.Errorf("check has no line %s:\n%s", line, got.out)
	}
}

// holdsReady waits until a queue has n ready messages. A queue that is gone fails the test.
func (s *stand) holdsReady(queue string, n int) {
	s.Helper()
	s.Until(fmt.Sprintf("%s has %d message(s)", queue, n), func() (bool, error) {
		ready, _, err := s.Client.Depth(queue)
		s.Must(err)
		return ready == n, fmt.Errorf("%d ready", ready)
	})
}

// neverReturned wants no return that counts towards a delivery limit.
func (s *stand) neverReturned(messages []amqp.Delivery) {
	s.Helper()
	for _, m := range messages {
		if count, _ := m.Headers["x-delivery-count"].(int64); count > 0 {
			s.Errorf("%s has %d counted return(s)", m.MessageId, count)
		}
	}
}
