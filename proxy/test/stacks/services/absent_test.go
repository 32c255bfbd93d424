//go:build stacks

package services

import (
	"fmt"
	"testing"
)

// testAbsent: the server is stopped while nothing is in flight, and comes back. Refused connections use no attempts.
func testAbsent(t *testing.T, k kind, h *host) {
	s := newServerTest(t, h)
	before := s.batch("before", 2*workers, nil)
	s.publish(before...)
	s.done(before...)
	outside := h.keepers[len(h.keepers)-1]
	s.Must(outside.stop())
	s.publish(s.batch("meanwhile", 2*workers, nil)...)
	s.Eventually("replica knows", func() error {
		samples, err := s.replica.Metrics(s.Ctx)
		if err == nil && samples[fmt.Sprintf("rabbitonce_service_up{queue=%q}", s.queue)] != 0 {
			err = fmt.Errorf("the service is up: %v", samples)
		}
		return err
	})
	s.Must(outside.start())
	s.settled(nil)
}
