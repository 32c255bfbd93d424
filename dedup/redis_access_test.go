//go:build servers

package dedup

import (
	"context"
	"errors"
	"testing"

	"github.com/redis/go-redis/v9"
)

// TestCredentialsThatChange replaces the password of a running server.
func TestCredentialsThatChange(t *testing.T) {
	server := newServer(t, "--requirepass", "first")
	ctx := context.Background()
	cfg := server.config()
	password, problem := "first", error(nil)
	cfg.Credentials = func(context.Context) (string, string, error) { return "", password, problem }
	cfg.RedisPassword = "something else"
	s := openStore(t, cfg)
	r := claimRequest(testKey(t))
	claim := func() error {
		c, err := s.Claim(ctx, r)
		if err == nil && c.Verdict != Claimed {
			t.Errorf("claim: %v", c.Verdict)
		}
		return err
	}
	must(t, claim())
	admin := redis.NewClient(&redis.Options{Addr: server.address, Password: "first", DisableIdentity: true})
	defer admin.Close()
	must(t, admin.ConfigSet(ctx, "requirepass", "second").Err())
	must(t, admin.ClientKillByFilter(ctx, "TYPE", "normal", "SKIPME", "yes").Err())
	wantError(t, "with the old password", claim(), "WRONGPASS")
	password, problem = "second", errors.New("the vault is sealed")
	wantError(t, "without any", claim(), "the vault is sealed")
	problem = nil
	if err := claim(); err != nil {
		t.Errorf("with the new password: %v", err)
	}
}

func TestLookWithoutPermissionForTheExpiry(t *testing.T) {
	ctx := context.Background()
	server := newServer(t)
	client := newClient(t, server)
	must(t, client.Do(ctx, documentedUser(t)...).Err())
	cfg := server.config()
	cfg.RedisUsername, cfg.RedisPassword = "rabbitonce", "secret"
	s := openStore(t, cfg)
	r := claimRequest("rabbitonce:c:" + NewDeadID())
	must(t, errOf(s.Claim(ctx, r)))
	seen, err := s.Look(ctx, r.Key)
	if err != nil || !seen.Found || seen.Left != 0 {
		t.Errorf("without +pttl: %+v, %v", seen, err)
	}
	if forgotten, err := s.Forget(ctx, seen); err != nil || !forgotten {
		t.Errorf("forget: %v, %v", forgotten, err)
	}
	if n, err := client.Exists(ctx, r.Key).Result(); err != nil || n != 0 {
		t.Errorf("%d keys left, %v", n, err)
	}
	must(t, client.Do(ctx, "ACL", "SETUSER", "rabbitonce", "+pttl").Err())
	must(t, errOf(s.Claim(ctx, r)))
	if seen, err := s.Look(ctx, r.Key); err != nil || seen.Left <= 0 {
		t.Errorf("with +pttl: %+v, %v", seen, err)
	}
}
