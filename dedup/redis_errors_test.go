//go:build servers

package dedup

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"rabbitonce/dedup/secure"
)

func TestCredentials(t *testing.T) {
	const password = `p@ss:w#rd/% "'` // any character, in REDIS_PASSWORD
	server := newServer(t)
	ctx := context.Background()
	must(t, newClient(t, server).ConfigSet(ctx, "requirepass", password).Err())
	cfg := server.config()
	withPassword := func(user, password string) Config {
		with := cfg
		with.RedisUsername, with.RedisPassword = user, secure.Secret(password)
		return with
	}
	admin := redis.NewClient(&redis.Options{Addr: server.address, Password: password, DisableIdentity: true})
	defer admin.Close()
	// These commands are enough to claim, on one server.
	err := admin.ACLSetUser(ctx, "sidecar", "on", ">few", "resetkeys", "~rabbitonce:*", "-@all",
		"+evalsha", "+eval", "+get", "+set", "+del", "+time", "+ping").Err()
	must(t, err)
	tests := map[string]struct {
		cfg  Config
		key  string
		want string // "": no error
	}{
		"verbatim":          {withPassword("", password), "k", ""},
		"wins over the URL": {withPassword("", password), "k", ""},
		"wrong":             {withPassword("", "wrong hunter2"), "k", "WRONGPASS"},
		"none":              {cfg, "k", "set REDIS_PASSWORD"},
		"few permissions":   {withPassword("sidecar", "few"), "rabbitonce:c:id", ""},
		"another prefix":    {withPassword("sidecar", "few"), "other:c:id", "NOPERM"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			if name == "wins over the URL" {
				test.cfg.RedisURL = secure.Secret("redis://user:hunter2@" + server.address)
				test.cfg.RedisUsername = "default"
			}
			s := openStore(t, test.cfg)
			c, err := s.Claim(ctx, claimRequest(test.key))
			if test.want == "" {
				if err != nil || s.Ping(ctx) != nil {
					t.Fatalf("claim: %v, ping: %v", err, s.Ping(ctx))
				}
				if _, _, err := recordOf(ctx, s, test.key); err != nil {
					t.Error(err)
				}
				if c.Verdict == Claimed {
					must(t, errOf(s.Release(ctx, c.Lease)))
				}
				return
			}
			wantError(t, "the error", err, test.want)
			if err != nil && strings.Contains(err.Error(), "hunter2") {
				t.Errorf("%v shows the password", err)
			}
			if advice := warningsOf(ctx, s); len(advice) != 0 {
				t.Errorf("advice where the question is denied: %q", advice)
			}
		})
	}
}

// Catches: a user without +info, made by following the remedy, whose drains and restarts make needless dead letters.
func TestTheRemedyForAMissingPermissionNamesWhatTheManualGrants(t *testing.T) {
	server := newServer(t)
	must(t, newClient(t, server).ACLSetUser(t.Context(), "sidecar", "on", ">none", "+ping").Err())
	cfg := server.config()
	cfg.RedisUsername, cfg.RedisPassword = "sidecar", "none"

	_, err := openStore(t, cfg).Claim(t.Context(), claimRequest("k"))

	for _, word := range documentedUser(t) {
		if permission := fmt.Sprint(word); strings.HasPrefix(permission, "+") {
			wantError(t, "the error", err, permission)
		}
	}
}

func TestServersThatRefuseWrites(t *testing.T) {
	for name, test := range map[string]struct {
		args []string
		want string
	}{
		"a replica":     {[]string{"--replicaof", "127.0.0.1 1"}, "point REDIS_URL at the primary"},
		"out of memory": {[]string{"--maxmemory", "100kb", "--maxmemory-policy", "noeviction"}, "raise maxmemory"},
	} {
		t.Run(name, func(t *testing.T) {
			s := openStore(t, newServer(t, test.args...).config())
			wantError(t, "claim", errOf(s.Claim(t.Context(), claimRequest(testKey(t)))), test.want)
			wantError(t, "probe", s.Probe(t.Context(), testKey(t)), test.want)
			must(t, s.Ping(t.Context())) // which is why a ping is no probe
		})
	}
}

func TestAServerWithoutScriptsNamesTheWaysOut(t *testing.T) {
	for _, command := range []string{"EVAL", "EVALSHA"} {
		s := openStore(t, newServer(t, "--rename-command", command, "").config())

		wantError(t, "probe without "+command, s.Probe(t.Context(), testKey(t)), "DEDUP_STORE=sql")
	}
}

func TestEvictionIsARiskIfMaxmemoryCannotBeRead(t *testing.T) {
	server := newServer(t, "--appendonly", "yes", "--maxmemory-policy", "volatile-lru")
	must(t, newClient(t, server).ACLSetUser(t.Context(), "sidecar", "on", ">few", "~*", "+@all", "-info").Err())

	withoutInfo := server.config()
	withoutInfo.RedisUsername, withoutInfo.RedisPassword = "sidecar", "few"

	wantEqual(t, "warnings with INFO", 0, len(warningsOf(t.Context(), openStore(t, server.config()))))
	wantEqual(t, "warnings without INFO", 1, len(warningsOf(t.Context(), openStore(t, withoutInfo))))
}

func TestAdvice(t *testing.T) {
	server := newServer(t, "--appendonly", "yes", "--maxmemory", "50mb")
	s := openStore(t, server.config())
	client := newClient(t, server)
	ctx := context.Background()
	for policy, want := range map[string]int{"noeviction": 0, "allkeys-lru": 1, "volatile-ttl": 1} {
		must(t, client.ConfigSet(ctx, "maxmemory-policy", policy).Err())
		got := warningsOf(ctx, s)
		if len(got) != want || want == 1 && !strings.Contains(got[0], policy) {
			t.Errorf("%s: %q", policy, got)
		}
	}
	memory := openStore(t, Config{Store: StoreMemory})
	if len(warningsOf(ctx, memory)) != 1 {
		t.Error("the memory store does not say what it is")
	}
}

func TestDeniedSettingsAreAskedForAgainOnANewConnection(t *testing.T) {
	ctx := t.Context()
	server := newServer(t, "--maxmemory-policy", "allkeys-lru", "--maxmemory", "50mb")
	admin := newClient(t, server)
	must(t, admin.ACLSetUser(ctx, "sidecar", "on", ">few", "~*", "+@all", "-info", "-config").Err())

	cfg := server.config()
	cfg.RedisUsername, cfg.RedisPassword = "sidecar", "few"
	s := openStore(t, cfg)
	must(t, errOf(s.Warnings(ctx)))

	must(t, admin.ACLSetUser(ctx, "sidecar", "+info").Err())
	if advice := warningsOf(ctx, s); len(advice) != 0 {
		t.Errorf("asked again on the same connection: %q", advice)
	}

	must(t, admin.ClientKillByFilter(ctx, "USER", "sidecar").Err())
	_ = s.Ping(ctx) // may still use the closed connection
	must(t, s.Ping(ctx))

	if advice := strings.Join(warningsOf(ctx, s), "\n"); !strings.Contains(advice, "allkeys-lru") {
		t.Errorf("advice on a new connection: %q", advice)
	}
}

func TestWarningsReportAFailedExamination(t *testing.T) {
	s := openStore(t, newServer(t, "--requirepass", "unknown").config())

	wantError(t, "warnings", errOf(s.Warnings(t.Context())), "REDIS_PASSWORD")
}
