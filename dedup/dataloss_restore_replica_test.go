//go:build servers || e2e

package dedup

import (
	"context"
	"fmt"
	"testing"
	"time"

	"rabbitonce/dedup/id"
)

// remembering is a store that renews the markers, as a replica does, but only when its test says so.
type remembering struct {
	*Store
	t *testing.T
}

func startRemembering(t *testing.T, cfg Config) remembering {
	t.Helper()
	r := remembering{openStore(t, cfg), t}
	r.mark()
	return r
}

// mark renews the markers once the store answers, and returns how many successes have been written again in all.
func (r remembering) mark() (restored int) {
	r.t.Helper()
	must(r.t, within(patience, func() error {
		marker, err := r.Mark(r.t.Context(), "rabbitonce")
		restored = marker.Restored
		return err
	}))
	return restored
}

// process claims and finishes the IDs NAME-0, NAME-1 and so on, and returns their keys.
func (r remembering) process(name string, n int) (keys []string) {
	r.t.Helper()
	for i := range n {
		key := id.Key("rabbitonce", "orders", id.ID{Value: fmt.Sprint(name, "-", i)})
		claim := eventually(r.t, r.Store, claimRequest(key), Claimed)
		must(r.t, succeedUnder(r.Store, claim.Lease, 204))
		claim.Lease.Drop()
		keys = append(keys, key)
	}
	return keys
}

// markDuring keeps renewing the markers while an operator's command runs.
func (r remembering) markDuring(command func(context.Context) error) {
	r.t.Helper()
	ended := make(chan error, 1)
	go func() { ended <- command(r.t.Context()) }()

	for {
		r.mark()
		select {
		case err := <-ended:
			must(r.t, err)
			return
		case <-time.After(10 * time.Millisecond):
		}
	}
}

// forgetting returns the command that deletes the record of a key.
func forgetting(operator *Store, key string) func(context.Context) error {
	return func(ctx context.Context) error {
		seen, err := operator.Look(ctx, key)
		if err != nil {
			return err
		}

		forgotten, err := operator.Forget(ctx, seen)
		if err == nil && !forgotten {
			return fmt.Errorf("%s was not deleted", key)
		}
		return err
	}
}

// wantVerdicts claims each key.
func wantVerdicts(t *testing.T, s *Store, want Verdict, keys ...string) {
	t.Helper()
	for _, key := range keys {
		eventually(t, s, claimRequest(key), want)
	}
}

// asDocumentedUser gives the servers the manual's user, and logs in as that.
func asDocumentedUser(t *testing.T, cfg Config, servers ...*redisServer) Config {
	t.Helper()
	for _, server := range servers {
		must(t, newClient(t, server).Do(t.Context(), documentedUser(t)...).Err())
	}
	cfg.RedisUsername, cfg.RedisPassword = "rabbitonce", "secret"
	return cfg
}
