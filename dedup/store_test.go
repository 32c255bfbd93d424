package dedup

import (
	"context"
	"strings"
	"testing"

	"rabbitonce/dedup/id"
)

// openStore returns a store that is closed with the test. It does not run, so
// no lease is renewed behind the test's back.
func openStore(t *testing.T, cfg Config, opts ...Option) *Store {
	t.Helper()
	if problems := cfg.Validate(); len(problems) > 0 {
		t.Fatal(problems)
	}
	s, err := New(cfg, opts...)
	must(t, err)
	t.Cleanup(func() { must(t, s.Close()) })
	return s
}

// run runs the store until the test ends.
func run(t *testing.T, s *Store) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- s.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
}

// testKey returns a key that no other test uses.
func testKey(t *testing.T) string {
	return id.Key("test", strings.ReplaceAll(t.Name(), "/", "."), id.ID{Value: NewDeadID()})
}

func claimRequest(key string) ClaimRequest {
	return ClaimRequest{
		Key: key, Token: NewToken(), Fingerprint: payload, Compare: true,
		Lease: lease, Deadline: deadline, Retention: keep,
	}
}
