//go:build e2e

package contract

import (
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"rabbitonce/proxy/internal/dev/kit/must"
	"rabbitonce/proxy/internal/dev/kit/testkit"

	amqp "github.com/rabbitmq/amqp091-go"
)

// From SIGTERM on the pod takes no new traffic, and requests in flight finish.
func TestProbesDuringAShutdown(t *testing.T) {
	b := withReplica(t, env{"SHUTDOWN_GRACE": "5m"})
	finish := make(chan struct{})
	b.always(testkit.Action{Wait: finish})
	b.publish(text("one", "body"))
	b.Must(b.Service.Journal.WaitBegun(b.Ctx, "one", 1))
	b.Must(b.Term())
	b.Must(b.WaitFor(b.Ctx, "/readyz", func(code int, _ []byte) bool { return code == http.StatusServiceUnavailable }))
	b.waitState("draining")
	b.get("/livez")
	close(finish)
	b.wantExit()
	b.wantReady(0)
	b.wantPosts(1)
}

// TestHealthcheck is what an image without a shell runs as its probe.
func TestHealthcheck(t *testing.T) {
	b := withReplica(t, nil)
	address := strings.TrimPrefix(b.HealthURL, "http://")
	_, port, _ := strings.Cut(address, ":")
	for healthAddr, want := range map[string]int{address: 0, ":" + port: 0, "0.0.0.0:" + port: 0, shared.closedAddr: 1} {
		b.wantCommand(env{"HEALTH_ADDR": healthAddr}, []string{"healthcheck"}, want)
	}
	b.wantCommand(env{"HEALTH_ADDR": address}, nil, 1, "in use", "set a different HEALTH_ADDR")
}

// TestHealthNamesNoMessage: a client of HEALTH_ADDR sees neither IDs nor payloads, whatever is wrong with a message.
func TestHealthNamesNoMessage(t *testing.T) {
	b := withQueue(t)
	b.Must(shared.client.DeclareClassic(b.Queue+".dead", amqp.Table{"x-max-length": 1, "x-overflow": "reject-publish"}))
	b.Must(shared.client.DeclareQuorum(b.Queue+".wait.30s", amqp.Table{"x-message-ttl": 31000}))
	b.Service.Behave(func(r testkit.Received) testkit.Action {
		if strings.HasSuffix(r.Key, "later") {
			return testkit.Action{Status: http.StatusServiceUnavailable, Header: http.Header{"Retry-After": {"31"}}}
		}
		return testkit.Action{Status: http.StatusBadRequest}
	})
	b.start(env{"FORWARD_URL": serviceURL(b.Service.Addr) + "/customers/{id}"})
	const id, body = "customer-zanzibar-", "payload-zanzibar"
	b.publish(text(id+"bad", body), text(id+"worse", body), text(id+"later", body))
	b.waitMissing("dead letters", "length limit")
	b.waitMissing("wait queues", "other arguments")
	b.Service.Stop()
	b.publish(text(id+"down", body))
	b.waitMissing("service", "refused")
	for _, path := range []string{"/", "/status", "/metrics", "/readyz"} {
		must.Omit(t, b.get(path), "zanzibar")
	}
	must.Contain(t, b.inspect(b.admin(), 0), "rejected (status 400), not published yet", id+"later")
}

// TestSlowClients cannot hold a connection, nor give an order that is not whole.
func TestSlowClients(t *testing.T) {
	b := withReplica(t, env{"HEALTH_DRAIN": "true"})
	admin, health := b.admin()["ADMIN_ADDR"], strings.TrimPrefix(b.HealthURL, "http://")
	deadline, _ := b.Ctx.Deadline()
	clients := map[string]net.Conn{}
	for name, c := range map[string]struct{ address, sent string }{
		"half a header, admin":  {admin, "POST /drain HTTP/1.1\r\nHost: localhost\r\n"},
		"half a header, health": {health, "GET /drain HTTP/1.1\r\nHost: localhost\r\n"},
		"no body, admin":        {admin, "POST /drain HTTP/1.1\r\nHost: localhost\r\nContent-Length: 9\r\n\r\n"},
		"half a body, admin":    {admin, "PUT /log-level HTTP/1.1\r\nHost: localhost\r\nContent-Length: 99\r\n\r\n{\"level\": \"error\"}"},
		"no body, health":       {health, "GET /drain HTTP/1.1\r\nHost: localhost\r\nContent-Length: 9\r\n\r\n"},
	} {
		client, err := net.Dial("tcp", c.address)
		b.Must(err)
		b.CloseAtEnd(client)
		_, err = io.WriteString(client, c.sent)
		b.Must(errors.Join(err, client.SetDeadline(deadline)))
		clients[name] = client
	}
	for name, client := range clients {
		if answer, err := io.ReadAll(client); err != nil || strings.Contains(string(answer), "200 OK") {
			t.Errorf("%s: not closed (%v), or obeyed: %s", name, err, answer)
		}
	}
	b.works()
}
