package contract

import (
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/internal/kit/testkit"
)

// TestHealthNamesNoMessage: a client of HEALTH_ADDR sees neither IDs nor payloads, whatever is wrong with a message.
func TestHealthNamesNoMessage(t *testing.T) {
	t.Parallel()
	b := idleBench(t)
	must(t, shared.client.DeclareClassic(b.queue+".dead", amqp.Table{"x-max-length": 1, "x-overflow": "reject-publish"}))
	must(t, shared.client.DeclareQuorum(b.queue+".wait.30s", amqp.Table{"x-message-ttl": 31000}))
	b.service.Behave(func(r testkit.Received) testkit.Action {
		if strings.HasSuffix(r.Key, "later") {
			return testkit.Action{Status: http.StatusServiceUnavailable, Header: http.Header{"Retry-After": {"31"}}}
		}
		return testkit.Action{Status: http.StatusBadRequest}
	})
	b.replica = launch(t, b.env().with(env{"FORWARD_URL": serviceURL(b.service) + "/customers/{id}"}))
	const id, body = "customer-4711-", "payload-4711"
	b.publish(text(id+"bad", body), text(id+"worse", body), text(id+"later", body))
	b.waitMissing("dead letters", "length limit")
	b.waitMissing("wait queues", "other arguments")
	b.service.Stop()
	b.publish(text(id+"down", body))
	b.waitMissing("service", "refused")
	for _, path := range []string{"/", "/status", "/metrics", "/readyz"} {
		_, page, err := b.Get(within(t), path)
		must(t, err)
		if before, _, found := strings.Cut(string(page), "4711"); found {
			t.Errorf("%s names a message: ...%s4711", path, before[max(0, len(before)-200):])
		}
	}
	_, listed := b.inspect(env{"ADMIN_ADDR": b.adminAddr()})
	for _, words := range []string{"rejected (status 400), not published yet", id + "later"} {
		if !strings.Contains(listed, words) {
			t.Errorf("inspect does not say %q:\n%s", words, listed)
		}
	}
}

// TestSlowClients cannot hold a connection for long, nor give an order that is not whole.
func TestSlowClients(t *testing.T) {
	t.Parallel()
	b := newBench(t, env{"HEALTH_DRAIN": "true"})
	admin, health := b.adminAddr(), strings.TrimPrefix(b.HealthURL, "http://")
	t.Run("requests", func(t *testing.T) {
		for name, c := range map[string]struct{ address, sent string }{
			"half a header, admin":  {admin, "POST /drain HTTP/1.1\r\nHost: localhost\r\n"},
			"half a header, health": {health, "GET /drain HTTP/1.1\r\nHost: localhost\r\n"},
			"no body, admin":        {admin, "POST /drain HTTP/1.1\r\nHost: localhost\r\nContent-Length: 9\r\n\r\n"},
			"half a body, admin":    {admin, "PUT /log-level HTTP/1.1\r\nHost: localhost\r\nContent-Length: 99\r\n\r\n{\"level\": \"error\"}"},
			"no body, health":       {health, "GET /drain HTTP/1.1\r\nHost: localhost\r\nContent-Length: 9\r\n\r\n"},
		} {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				client, err := net.Dial("tcp", c.address)
				must(t, err)
				defer client.Close()
				must(t, client.SetDeadline(time.Now().Add(20*time.Second)))
				_, err = io.WriteString(client, c.sent)
				must(t, err)
				answer, err := io.ReadAll(client)
				if err != nil || strings.Contains(string(answer), "200 OK") {
					t.Errorf("not closed in time (%v), or obeyed: %s", err, answer)
				}
			})
		}
	})
	if s := b.waitStatus(func(status) bool { return true }); s.State != "consuming" {
		t.Errorf("state %q after orders that were not whole", s.State)
	}
	b.publish(text("one", "body"))
	b.waitOutcomes(map[string]float64{"done": 1})
	b.finish()
}
