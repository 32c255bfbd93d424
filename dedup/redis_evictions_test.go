//go:build servers

package dedup

import (
	"context"
	"net"
	"strconv"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"
)

func TestEarlierEvictionsOfANewPrimaryAreNoLoss(t *testing.T) {
	t.Parallel()
	first := newServer(t)
	second := newServer(t, "--maxmemory", "4mb", "--maxmemory-policy", "volatile-ttl")

	filler := newClient(t, second)
	evict := func() {
		order(t, filler, "CONFIG SET maxmemory 4mb")
		for i := range 100 {
			order(t, filler, "SET k"+strconv.Itoa(i)+" "+strings.Repeat("x", 50_000)+" EX 600")
		}
		order(t, filler, "CONFIG SET maxmemory 0")
	}
	evict()

	// Like Sentinel's client, this one has the same address for every primary.
	backend := &redisBackend{evictions: map[string]evictionCount{}}
	hasEvicted := func(primary *redisServer) bool {
		dial := func(context.Context, string, string) (net.Conn, error) { return net.Dial("tcp", primary.address) }
		backend.single = redis.NewClient(&redis.Options{Addr: first.address, Dialer: dial})
		defer backend.single.Close()

		return backend.checkEvictionsLocked(t.Context())
	}

	wantEqual(t, "before the failover", false, hasEvicted(first))
	wantEqual(t, "after the failover", false, hasEvicted(second))
	evict()
	wantEqual(t, "after new evictions", true, hasEvicted(second))
}
