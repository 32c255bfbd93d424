package dedup

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

// must ends the test if err is not nil.
func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// wantEqual fails the test if two values differ.
func wantEqual(t testing.TB, what string, want, got any, options ...cmp.Option) {
	t.Helper()
	if diff := cmp.Diff(want, got, options...); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

// errOf returns only the error of a call.
func errOf(_ any, err error) error { return err }

// wantClaim claims once and demands a verdict.
func wantClaim(t testing.TB, s *Store, r ClaimRequest, want Verdict) Claim {
	t.Helper()
	c, err := s.Claim(t.Context(), r)
	if err != nil || c.Verdict != want {
		t.Fatalf("claim: %v, %v; want %v (record %+v)", c.Verdict, err, want, c.Record)
	}
	return c
}
