//go:build e2e

package dedup

import (
	"testing"
	"time"

	"rabbitonce/dedup/secure"
)

// newClusterOfOne starts a node that serves all slots.
func newClusterOfOne(t *testing.T, args ...string) *redisServer {
	t.Helper()

	bus, err := freePort()
	must(t, err)
	node := newServer(t, append(args, "--cluster-enabled", "yes", "--cluster-port", bus, "--cluster-announce-ip", "127.0.0.1")...)
	must(t, newClient(t, node).ClusterAddSlotsRange(t.Context(), 0, slots-1).Err())

	cluster := redisCluster{primaries: []*redisServer{node}}
	must(t, within(20*time.Second, cluster.complete))
	return node
}

func TestAClusterWithAPlainPortIsReachedOnItsTLSPort(t *testing.T) {
	t.Parallel()

	dir := t.TempDir()
	authority := newAuthority(t, dir, "ours")
	cert, key := authority.issue(t, dir, "server")
	port, err := freePort()
	must(t, err)
	newClusterOfOne(t, "--tls-port", port, "--tls-cluster", "yes", "--tls-auth-clients", "no",
		"--tls-cert-file", cert, "--tls-key-file", key, "--tls-ca-cert-file", authority.file)

	store := openStore(t, Config{
		Store: StoreRedis, RedisCluster: true, RedisURL: secure.Secret("rediss://127.0.0.1:" + port), RedisTLSCAFile: authority.file,
	})
	wantClaim(t, store, claimRequest(testKey(t)), Claimed)
}

func TestAClusterDeniesTheDocumentedUserNothing(t *testing.T) {
	t.Parallel()

	node := newClusterOfOne(t)
	admin := newClient(t, node)
	must(t, admin.Do(t.Context(), documentedUser(t)...).Err())

	cfg := node.config()
	cfg.RedisCluster = true
	cfg.RedisUsername, cfg.RedisPassword = "rabbitonce", "secret"
	wantClaim(t, openStore(t, cfg), claimRequest("rabbitonce:c:"+NewDeadID()), Claimed)

	denials, err := admin.ACLLog(t.Context(), 10).Result()
	must(t, err)
	for _, denial := range denials {
		t.Errorf("the server has denied %s", denial.Object)
	}
}
