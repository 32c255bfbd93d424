package dedup

import (
	"context"
	"fmt"
	"math"
)

// WaitID names one wait of a record, by the attempt that led to it. The zero value names no wait.
type WaitID struct {
	firstClaimed int64 // tells the attempt from those before a redrive, or of an earlier record
	attempt      uint16
}

// WaitID names the wait that follows the record's latest attempt.
func (r Record) WaitID() WaitID {
	if r.Attempts >= math.MaxUint16 { // the counter has stopped, so it no longer tells attempts apart
		return WaitID{}
	}
	return WaitID{firstClaimed: r.FirstClaimed.UnixMilli(), attempt: uint16(r.Attempts)}
}

// String returns a text for ParseWaitID.
func (w WaitID) String() string { return fmt.Sprint(w.firstClaimed, w.attempt) }

// ParseWaitID returns the zero value for an invalid text.
func ParseWaitID(text string) WaitID {
	var parsed WaitID
	if _, err := fmt.Sscan(text, &parsed.firstClaimed, &parsed.attempt); err != nil {
		return WaitID{}
	}
	return parsed
}

// Hasten makes a waiting retry due now, if its wait follows neither a Retry-After nor an unknown outcome. It reports
// whether it did, and returns the record as it is afterwards, without Sighting.Left. It can be repeated.
//
// A record counts deferrals and unknown outcomes, but does not say what came last. So one that has had either is
// hastened only if ownWait names its wait. Pass only a wait whose length the caller chose itself, or the zero value.
func (s *Store) Hasten(ctx context.Context, key string, ownWait WaitID) (after Sighting, hastened bool, err error) {
	result, err := s.do(ctx, operation{kind: opHasten, key: key, ownWait: ownWait})
	if err != nil {
		return Sighting{}, false, err
	}

	settlement, err := result.settlement(opHasten)
	return result.sighting(key), settlement == Applied, err
}
