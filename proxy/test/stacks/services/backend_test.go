//go:build stacks

package services

import "testing"

// testBackend: the server in front is there and the service behind it is not. The front's status may also mean that the service
// broke off, so the request that finds the outage is unknown. Later messages wait for the service.
func testBackend(t *testing.T, k kind, h *host) {
	if k.absent == "" {
		return
	}
	s := newServerTest(t, h)
	before := s.batch("before", 2*workers, nil)
	s.publish(before...)
	s.finished(len(before))
	backend := h.keepers[0]
	s.Must(backend.stop())
	lost := s.batch("first", 1, nil)[0]
	s.publish(lost)
	s.awaitMetric(`rabbitonce_queue_paused{queue=%q,why="service"}`, 1)
	s.publish(s.batch("meanwhile", workers, nil)...)
	s.Must(backend.start())
	s.settled(map[string]fate{lost.id: {reason: "unknown-outcome", statuses: []string{k.absent}}})
}
