package dedup

import (
	"context"
	"errors"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"
)

// documentedUser is the line of docs/stores.md that makes a user who may do
// what is needed and nothing else, without its name.
func documentedUser(t *testing.T) []any {
	t.Helper()
	page, err := os.ReadFile("../docs/stores.md")
	must(t, err)
	line := regexp.MustCompile(`(?m)^ACL SETUSER (.+)$`).FindSubmatch(page)
	if line == nil {
		t.Fatal("docs/stores.md has no ACL SETUSER line")
	}
	args := []any{"ACL", "SETUSER"}
	for word := range strings.FieldsSeq(string(line[1])) {
		args = append(args, word)
	}
	return args
}

func TestTheDocumentedUserMayDoEnough(t *testing.T) {
	ctx := context.Background()
	user := documentedUser(t)
	tr := newTrio(t)
	c := newCluster(t, 0)
	servers := append(c.nodes(), newServer(t), tr.primary)
	for _, server := range servers {
		client := newClient(t, server)
		must(t, client.Do(ctx, user...).Err())
		// Without a name one may be a replica, and nothing else.
		must(t, client.Do(ctx, "ACL", "SETUSER", "default", "-@all", "+psync", "+replconf", "+ping").Err())
	}
	single := servers[3].config()
	waiting := tr.config()
	waiting.WaitReplicas = 1
	for name, cfg := range map[string]Config{"one server": single, "sentinel": waiting, "cluster": c.config()} {
		t.Run(name, func(t *testing.T) {
			cfg.RedisUsername, cfg.RedisPassword = "rabbitonce", "secret"
			s := openStore(t, cfg)
			r := claimRequest("rabbitonce:c:" + NewDeadID())
			claim := eventually(t, s, r, Claimed)
			must(t, s.Ping(ctx))
			if _, _, err := s.Inspect(ctx, r.Key); err != nil {
				t.Error(err)
			}
			must(t, errOf(s.Wait(ctx, claim.Lease, 0, WaitFailed)))
			id := NewDeadID()
			must(t, errOf(s.Bury(ctx, eventually(t, s, r, Claimed).Lease, ReasonRejected, id, false)))
			must(t, s.Undead(ctx, r.Key, id))
			must(t, errOf(s.Release(ctx, eventually(t, s, r, Claimed).Lease)))
			must(t, succeedUnder(s, eventually(t, s, r, Claimed).Lease, 200))
			must(t, s.Succeed(ctx, r.Key, 200, payload, keep))
			must(t, errOf(s.Mark(ctx, "rabbitonce")))
			if marker, err := s.ReadMarker(ctx, "rabbitonce"); err != nil || marker.Since.IsZero() {
				t.Errorf("marker: %+v, %v", marker, err)
			}
			r.Key = "another:c:id"
			_, err := s.Claim(ctx, r)
			wantError(t, "another prefix", err, "NOPERM")
		})
	}
}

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

func TestSentinelsThatWantAPassword(t *testing.T) {
	tr := newTrio(t)
	ctx := context.Background()
	cfg := tr.config()
	for _, sentinel := range tr.sentinels {
		must(t, newClient(t, sentinel).Do(ctx, "ACL", "SETUSER", "default", "resetpass", ">of sentinels").Err())
	}
	s := openStore(t, cfg)
	_, err := s.Claim(ctx, claimRequest(testKey(t)))
	wantError(t, "without a password", err, "REDIS_SENTINEL_PASSWORD")
	cfg.RedisSentinelPassword = "of sentinels"
	eventually(t, openStore(t, cfg), claimRequest(testKey(t)), Claimed)
}
