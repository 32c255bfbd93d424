package dedup

import (
	"errors"
	"strings"
	"testing"
)

// TestUnreachableServer: the error of a network says nothing of a setting.
func TestUnreachableServer(t *testing.T) {
	s := openStore(t, Config{RedisURL: "redis://127.0.0.1:1", Store: StoreRedis})
	wantError(t, "probe", s.Probe(t.Context(), "key"), "is REDIS_URL right?")
	wantError(t, "examine", errOf(s.Examine(t.Context())), "127.0.0.1:1")
	for _, err := range []error{errOf(s.Claim(t.Context(), claimRequest("key"))), errOf(s.Look(t.Context(), "key"))} {
		if err == nil || errors.Is(err, ErrForeignRecord) {
			t.Errorf("want a failure of the store, got %v", err)
		}
	}
}

func TestRemedies(t *testing.T) {
	for text, want := range map[string]string{
		"LOADING Redis is loading the dataset in memory":               "starting",
		"failed to authenticate: WRONGPASS invalid username-password ": "REDIS_PASSWORD",
		"MOVED 1 127.0.0.1:1":                               "cluster",
		"dial tcp 127.0.0.1:1: connect: connection refused": "",
	} {
		got := remedy(text)
		if !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%q: %q", text, got)
		}
	}
}
