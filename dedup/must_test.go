package dedup

import (
	"strings"
	"testing"
	"time"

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

// patience is how long a fail-over may take on a busy machine.
const patience = 30 * time.Second

// wantError demands an error with this text in it, or one of several, which |
// separates, where it is not certain which comes first.
func wantError(t *testing.T, what string, err error, want string) {
	t.Helper()
	if err != nil {
		for text := range strings.SplitSeq(want, "|") {
			if strings.Contains(err.Error(), text) {
				return
			}
		}
	}
	t.Errorf("%s: %v; want %q", what, err, want)
}
