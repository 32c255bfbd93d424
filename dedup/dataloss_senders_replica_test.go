//go:build servers || e2e

package dedup

import (
	"fmt"
	"testing"
	"time"
)

var senderOptions = SenderOptions{Held: heldBySender, UnknownHeld: heldBySender + 1, OnDoubt: func(int) {}}

// sending is a replica of one queue.
type sending struct {
	remembering
	*Senders
	queue string
}

// startSending returns a replica that has been running for long enough to know which others have survived.
func startSending(t *testing.T, cfg Config, queue string) sending {
	t.Helper()
	replica := startRemembering(t, cfg)
	senders := NewSenders(replica.Store, "rabbitonce", queue, senderOptions)
	beat(t, senders)

	senders.known.Load().joinedAt = time.Now().Add(-reconnectTime)
	return sending{replica, senders, queue}
}

// redeliver claims n new IDs as redeliveries, and returns how many of them must wait for a takeover.
func (s sending) redeliver(n int) (doubted int) {
	s.t.Helper()
	for i := range n {
		request := claimRequest(fmt.Sprint("rabbitonce:", s.queue, ":redelivered-", i))
		granted := eventually(s.t, s.Store, request, Claimed)

		isDoubted, err := s.Doubt(s.t.Context(), request, granted.Lease)
		must(s.t, err)
		if isDoubted {
			doubted++
			s.wantTakeover(request)
		}
	}
	return doubted
}

// wantTakeover wants a claim that nobody holds, and that ends reconnectTime sooner than a new one.
func (s sending) wantTakeover(request ClaimRequest) {
	s.t.Helper()
	seen, err := s.Look(s.t.Context(), request.Key)
	must(s.t, err)

	left, most := seen.Record.BusyUntil().Sub(seen.Now), max(request.Lease, request.Deadline, reconnectTime)-reconnectTime
	if seen.Record.State != StateProcessing || seen.HeldBy(request.Token) || left > most+time.Millisecond {
		s.t.Errorf("%s: %+v, for another %v", request.Key, seen.Record, left)
	}
}
