package dedup

import (
	"context"
	"fmt"
	"time"

	"rabbitonce/dedup/id"
)

// ClaimRequest asks for the right to process a message ID.
type ClaimRequest struct {
	Key   string // see id.Key
	Token Token  // used only for this claim and its retries

	Fingerprint id.Fingerprint
	Compare     bool // a record with a different fingerprint is a conflict

	Lease     time.Duration // how long the claim holds without renewal
	Deadline  time.Duration // from now until the HTTP request has certainly ended
	Retention time.Duration // how long the record lives after each change

	// DeadID comes from a redriven dead letter and reopens the dead record with the same dead-id. An invalid one is
	// ignored.
	DeadID string

	// Reports means that the service may end the claim with a report (see Job) before it has answered the HTTP request.
	// The Lease then ends without being lost.
	Reports bool
}

// Claim is the result of a ClaimRequest.
type Claim struct {
	Verdict Verdict
	Record  Record        // after the claim
	Now     time.Time     // the store's clock, which the record's times refer to
	Wait    time.Duration // Busy, Waiting: claim again after this long
	Lease   *Lease        // Claimed: renewed from now on
}

// Verdict says whether a claim was granted, or why not.
type Verdict uint8

// The verdicts.
const (
	Claimed  Verdict = iota + 1 // granted until the lease ends
	Done                        // the message already succeeded
	Busy                        // another claim holds the record
	Waiting                     // the retry is not due yet
	Dead                        // the message was dead-lettered
	Conflict                    // the ID was used with a different body
)

func (v Verdict) String() string {
	return enumName("verdict", v, Claimed, "claimed", "done", "busy", "waiting", "dead", "conflict")
}

// Claim asks for the right to process an ID. After an error the claim may have been granted, so retry with the same
// token. A cancelled call may have been granted too, so prefer a context that outlives a graceful shutdown.
//
// Repeating a granted claim verifies that the lease still holds, and returns the same Lease with renewed times.
//
// After an error of Wait, Bury or Release, however, claim with a new token. The failed call may still reach the store,
// where it would end a later claim with the same token.
func (s *Store) Claim(ctx context.Context, req ClaimRequest) (Claim, error) {
	op := operation{
		kind:        opClaim,
		key:         req.Key,
		token:       req.Token,
		fingerprint: req.Fingerprint,
		compare:     req.Compare,
		lease:       milliseconds(req.Lease),
		deadline:    milliseconds(req.Deadline),
		retention:   retentionMillis(req.Retention),
	}
	op.deadID, op.hasDeadID = parseDeadID(req.DeadID)

	calledAt := time.Now()
	recalls := s.countRecalls()
	result, err := s.runClaim(ctx, op)
	s.metrics.claimSeconds.Observe(time.Since(calledAt).Seconds())
	if err != nil {
		return Claim{}, err
	}

	verdict := verdictByCode[result.code]
	unknownCode := verdict == 0
	if unknownCode || result.record == nil {
		return Claim{}, fmt.Errorf("claim: unexpected reply %q", result.code)
	}

	claim := Claim{
		Verdict: verdict,
		Record:  result.record.export(),
		Now:     time.UnixMilli(result.now),
	}
	switch verdict {
	case Claimed:
		claim.Lease = s.renewer.track(&req, result.sentAt, result.record)
		if s.countRecalls() != recalls { // an operator may have recalled the claim while its reply was on the way
			claim.Lease.recall()
		}
	case Busy:
		claim.Wait = claim.Record.BusyUntil().Sub(claim.Now)
	case Waiting:
		claim.Wait = claim.Record.NotBefore.Sub(claim.Now)
	}

	return claim, nil
}

// Abandon releases a claim whose reply was lost and that will not be retried. It changes nothing if the claim was not
// granted. A claim that is still in flight can be granted afterwards; its lease then expires.
func (s *Store) Abandon(ctx context.Context, req ClaimRequest) (Settlement, error) {
	return s.settle(ctx, operation{
		kind:      opRelease,
		key:       req.Key,
		token:     req.Token,
		retention: retentionMillis(req.Retention),
	})
}
