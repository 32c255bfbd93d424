package forward

import (
	"crypto/tls"
	"errors"
	"sync/atomic"
	"testing"
)

func TestTLSAlertStopsRequestsUntilThePortSpeaksHTTP(t *testing.T) {
	var plain atomic.Bool
	server := newRawServer(t, "tcp", "127.0.0.1:0", func(c *rawConn) {
		if c.request(); plain.Load() {
			c.send(answerOK)
		} else {
			c.send("\x15\x03\x03\x00\x02\x02\x50")
		}
	})
	client := newTestClient(t, server.url())
	checkOutcome(t, client.Post(t.Context(), &Request{}), Unreachable)
	if err := client.Probe(t.Context()); !errors.Is(err, ErrTLSPort) {
		t.Errorf("probe: %v", err)
	}
	plain.Store(true)
	must(t, client.Probe(t.Context()))
}

func TestTLSPortThatClosesWithoutAnAnswer(t *testing.T) {
	server := newRawServer(t, "tcp", "127.0.0.1:0", func(c *rawConn) { _ = tls.Server(c.Conn, &tls.Config{}).Handshake() })
	if _, _, err := newTestClient(t, server.url()).ProbeMissingPath(t.Context()); !errors.Is(err, ErrTLSPort) {
		t.Errorf("probe: %v", err)
	}
}
