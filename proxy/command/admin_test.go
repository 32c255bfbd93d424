package command

import (
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"rabbitonce/proxy/admin"
	"rabbitonce/proxy/internal/kit/configtest"
	"rabbitonce/proxy/process"
)

// adminOf returns the routes of a Proxy that connects to nothing. Its store runs.
func adminOf(t *testing.T, settings ...string) (http.Handler, *process.Process) {
	t.Helper()
	p, err := process.New(configtest.Load(t, append([]string{
		"RABBITMQ_URL=amqp://127.0.0.1:1/", "DEDUP_STORE=memory", "FORWARD_URL=http://127.0.0.1:1/", "QUEUES=orders",
	}, settings...)), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = p.Store.Run(ctx) })
	t.Cleanup(func() { stop(); running.Wait() })
	return admin.Routes(ctx, p, func() {}), p
}

// ask makes one request, which is a program's on the same machine unless headers say otherwise.
func ask(h http.Handler, method, target, body string, headers ...string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(method, target, strings.NewReader(body))
	r.Host = "127.0.0.1:8086"
	for i := 0; i < len(headers); i += 2 {
		if headers[i] == "Host" {
			r.Host = headers[i+1]
		}
		r.Header.Set(headers[i], headers[i+1])
	}
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w
}
