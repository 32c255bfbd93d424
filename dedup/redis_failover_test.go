//go:build servers

package dedup

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"rabbitonce/dedup/secure"
)

// TestADemotedPrimaryIsLeftAtOnce: an address leads to another server, as a
// name or a virtual address does after a fail-over, while old connections stay.
func TestADemotedPrimaryIsLeftAtOnce(t *testing.T) {
	old, promoted := newServer(t), newServer(t)
	proxy := newLossyProxy(t, old.address)
	t.Cleanup(proxy.close)
	s := openStore(t, Config{Store: StoreRedis, RedisURL: secure.Secret("redis://" + proxy.listener.Addr().String())})
	ctx := context.Background()

	// As many connections as the store ever has at a time.
	var held []*redis.Conn
	for range maxInFlight {
		held = append(held, s.backend.(*redisBackend).single.Conn())
		must(t, held[len(held)-1].Ping(ctx).Err())
	}
	for _, connection := range held {
		must(t, connection.Close()) // back into the pool
	}
	if n := s.backend.(*redisBackend).client.PoolStats().TotalConns; n != maxInFlight {
		t.Fatalf("%d connections, want %d", n, maxInFlight)
	}

	client := newClient(t, old)
	must(t, client.Do(ctx, "REPLICAOF", "127.0.0.1", promoted.port()).Err())
	proxy.lead(promoted.address)
	_, err := s.Claim(ctx, claimRequest(testKey(t)))
	wantError(t, "the first claim", err, "this is a replica")
	for range maxInFlight + 1 {
		wantClaim(t, s, claimRequest(testKey(t)), Claimed)
	}
}

func TestAServerThatLoads(t *testing.T) {
	server := newServer(t)
	s := openStore(t, server.config())
	ctx := context.Background()
	r := claimRequest(testKey(t))
	eventually(t, s, r, Claimed)
	client := newClient(t, server)
	for i := range 300 {
		must(t, client.Set(ctx, fmt.Sprint(i), strings.Repeat("x", 1000), time.Hour).Err())
	}
	must(t, client.Save(ctx).Err())
	must(t, server.kill())
	server.args = append(server.args, "--key-load-delay", "5000", "--loading-process-events-interval-bytes", "1024")
	must(t, server.startUntil(isLoading))
	_, err := s.Claim(ctx, r)
	for err != nil && !strings.Contains(err.Error(), "LOADING") { // connections from before the restart
		_, err = s.Claim(ctx, r)
	}
	wantError(t, "claim", err, "it answers when its data is loaded")
	if c := eventually(t, s, r, Claimed); c.Record.Attempts != 1 {
		t.Errorf("after loading: %+v", c.Record)
	}
}

func TestMemoryThatIsFreed(t *testing.T) {
	server := newServer(t, "--maxmemory", "100kb", "--maxmemory-policy", "noeviction")
	s := openStore(t, server.config())
	ctx := context.Background()
	r := claimRequest(testKey(t))
	_, err := s.Claim(ctx, r)
	wantError(t, "claim", err, "raise maxmemory")
	must(t, newClient(t, server).ConfigSet(ctx, "maxmemory", "0").Err())
	wantEqual(t, "attempts", 1, wantClaim(t, s, r, Claimed).Record.Attempts)
}
