//go:build servers || e2e

package dedup

import (
	"context"
	"fmt"
	"testing"
	"time"
)

func examined(t *testing.T, cfg Config) []Server {
	t.Helper()
	servers, err := openStore(t, cfg).Examine(context.Background())
	must(t, err)
	for _, s := range servers {
		if s.RoundTrip <= 0 || s.RoundTrip > patience || s.Ahead.Abs() > s.RoundTrip+time.Millisecond {
			t.Errorf("%s: round trip %v, clock ahead by %v", s.Address, s.RoundTrip, s.Ahead)
		}
	}
	return servers
}

// wantLoss marks until the store answers, and demands this cause, or no loss for "".
func wantLoss(t *testing.T, s *Store, cause string) (marker Marker) {
	t.Helper()
	err := within(patience, func() (err error) {
		marker, err = s.Mark(context.Background(), "p")
		return err
	})
	if err != nil || marker.Cause != cause || marker.Lost.IsZero() != (cause == "") || marker.Since.IsZero() {
		t.Fatalf("marker: %+v, %v; want the cause %q", marker, err, cause)
	}
	return marker
}

// eventually claims until the store answers, and demands a verdict.
func eventually(t *testing.T, s *Store, r ClaimRequest, want Verdict) Claim {
	t.Helper()
	var c Claim
	err := within(patience, func() (err error) {
		c, err = s.Claim(context.Background(), r)
		return err
	})
	if err != nil || c.Verdict != want {
		t.Fatalf("claim: %v, %v; want %v", c.Verdict, err, want)
	}
	return c
}

// within asks until there is no error, for so long at most.
func within(limit time.Duration, ask func() error) error {
	deadline := time.Now().Add(limit)
	for {
		err := ask()
		if err == nil {
			return nil
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("after %s: %w", limit, err)
		}
		<-time.After(20 * time.Millisecond) // there is no event to wait for
	}
}
