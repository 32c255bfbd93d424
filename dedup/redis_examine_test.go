//go:build servers

package dedup

import (
	"context"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp/cmpopts"
)

// product is the name of this run's server.
func product() string {
	if strings.HasPrefix(os.Getenv("RABBITONCE_TEST_STORE"), "valkey") {
		return "Valkey"
	}
	return "Redis"
}

func TestExamine(t *testing.T) {
	times := cmpopts.IgnoreFields(Server{}, "RoundTrip", "Ahead", "UsedMemory", "Version", "RunID", "Uptime")
	for name, c := range map[string]struct {
		args []string
		want Server
	}{
		"careless": {
			[]string{"--maxmemory", "50mb", "--maxmemory-policy", "allkeys-lru"},
			Server{
				Told: true, Product: product(), Role: "master",
				Eviction: "allkeys-lru", MaxMemory: 50 << 20, Volatile: true,
			},
		},
		"careful": {
			[]string{"--appendonly", "yes"},
			Server{
				Told: true, Product: product(), Role: "master",
				Eviction: "noeviction", AppendOnly: true, AppendFsync: "everysec", Unlimited: true,
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			server := newServer(t, c.args...)
			c.want.Address = server.address
			got := examined(t, server.config())
			wantEqual(t, "result", []Server{c.want}, got, times)
			if got[0].UsedMemory == 0 || !strings.Contains(got[0].Version, ".") {
				t.Errorf("%+v", got[0])
			}
		})
	}
}

func TestExamineWithFewPermissions(t *testing.T) {
	ctx := context.Background()
	server := newServer(t)
	must(t, newClient(t, server).Do(ctx, append(documentedUser(t), "-info")...).Err())
	cfg := server.config()
	cfg.RedisUsername, cfg.RedisPassword = "rabbitonce", "secret"
	if got := examined(t, cfg)[0]; got.Told || got.Version != "" {
		t.Errorf("without +info: %+v", got)
	}
}

func TestAdviceWithoutTheCommandConfigNamesTheProvider(t *testing.T) {
	server := newServer(t, "--maxmemory-policy", "volatile-lru", "--maxmemory", "50mb", "--rename-command", "CONFIG", "hidden")

	advice := strings.Join(warningsOf(t.Context(), openStore(t, server.config())), "\n")

	for text, want := range map[string]bool{"parameter group": true, "DEDUP_STORE=sql": true, "CONFIG SET": false} {
		wantEqual(t, text+" in "+advice, want, strings.Contains(advice, text))
	}
}
