//go:build stacks

package services

import (
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/testkit"
)

// testIdle: messages come just when the server closes idle connections. Each begins on a connection that is open then.
func testIdle(t *testing.T, _ kind, h *host) {
	s := newServerTest(t, h)
	for pause := h.keepAlive - 100*time.Millisecond; pause <= h.keepAlive+100*time.Millisecond; pause += 15 * time.Millisecond {
		messages := s.batch("idle", workers, amqp.Table{"sleep": int32(20)}) // at once, so that there are as many connections
		s.publish(messages...)
		s.done(messages...)
		testkit.Sleep(s.Ctx, pause) // how long nothing comes is the test's subject
	}
	s.settled(nil)
}
