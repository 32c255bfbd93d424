package admin

import (
	"log/slog"
	"testing"

	"rabbitonce/proxy/config"
	"rabbitonce/proxy/process"
)

// documentedProxy is a Proxy that connects to nothing.
func documentedProxy(t *testing.T) *process.Process {
	t.Helper()
	cfg, err := config.Load([]string{
		"RABBITMQ_URL=amqp://localhost/", "QUEUES=orders", "DEDUP_STORE=memory", "FORWARD_URL=http://localhost/",
	}, "test")
	if err != nil {
		t.Fatal(err)
	}
	p, err := process.New(cfg, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	return p
}
