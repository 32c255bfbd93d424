//go:build e2e

package dedup

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"rabbitonce/dedup/secure"

	"github.com/redis/go-redis/v9"
)

// trio is a primary, its replica, and three sentinels that watch them.
type trio struct {
	primary, replica *redisServer
	sentinels        []*redisServer
}

// sentinelName is what the sentinels call the primary.
const sentinelName = "main"

// startTrio returns when the sentinels know all of the others.
func startTrio(parent string, args ...string) (*trio, error) {
	primary, err := startRedis(parent, append([]string{"--repl-diskless-sync-delay", "0"}, args...)...)
	if err != nil {
		return nil, err
	}
	tr := &trio{primary: primary}
	tr.replica, err = startRedis(parent, append([]string{"--repl-diskless-sync-delay", "0", "--replicaof", "127.0.0.1 " + primary.port()}, args...)...)
	if err != nil {
		return nil, errors.Join(err, tr.stop())
	}
	for range 3 {
		sentinel, err := startSentinel(parent, primary)
		if err != nil {
			return nil, errors.Join(err, tr.stop())
		}
		tr.sentinels = append(tr.sentinels, sentinel)
	}
	if err := within(20*time.Second, tr.complete); err != nil {
		return nil, errors.Join(err, tr.stop())
	}
	return tr, nil
}

func startSentinel(parent string, primary *redisServer) (*redisServer, error) {
	dir, err := os.MkdirTemp(parent, "sentinel")
	if err != nil {
		return nil, err
	}
	port, err := freePort()
	if err != nil {
		return nil, err
	}
	file := filepath.Join(dir, "sentinel.conf")
	text := strings.Join([]string{
		"port " + port, "bind 127.0.0.1", "dir " + dir,
		"sentinel monitor " + sentinelName + " 127.0.0.1 " + primary.port() + " 2",
		"sentinel down-after-milliseconds " + sentinelName + " " + longFailureTimeout,
		"sentinel failover-timeout " + sentinelName + " 2000",
	}, "\n")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		return nil, err
	}
	s := &redisServer{address: net.JoinHostPort("127.0.0.1", port), dir: dir, args: []string{file, "--sentinel"}}
	return s, s.start()
}

// complete reports whether the replica is in sync and every sentinel knows all nodes.
func (tr *trio) complete() error {
	ctx := context.Background()
	client := tr.primary.client()
	defer client.Close()
	if n, err := client.Wait(ctx, 1, time.Second).Result(); n != 1 || err != nil {
		return fmt.Errorf("replicas: %d, %v", n, err)
	}
	for _, s := range tr.sentinels {
		sentinel := redis.NewSentinelClient(&redis.Options{Addr: s.address, DisableIdentity: true})
		state, err := sentinel.Master(ctx, sentinelName).Result()
		_ = sentinel.Close()
		if err != nil || state["num-slaves"] != "1" || state["num-other-sentinels"] != "2" || state["flags"] != "master" {
			return fmt.Errorf("sentinel: %v, %v", state, err)
		}
	}
	return nil
}

func (tr *trio) stop() error {
	var problems []error
	for _, s := range append(tr.sentinels, tr.primary, tr.replica) {
		if s != nil {
			problems = append(problems, s.stop())
		}
	}
	return errors.Join(problems...)
}

func (tr *trio) config() Config {
	hosts := make([]string, len(tr.sentinels))
	for i, s := range tr.sentinels {
		hosts[i] = s.address
	}
	return Config{
		Store: StoreRedis, RedisURL: secure.Secret("redis://" + strings.Join(hosts, ",")),
		RedisSentinelMaster: sentinelName,
	}
}

// newTrio starts a trio for one test.
func newTrio(t *testing.T, args ...string) *trio {
	t.Helper()
	tr, err := startTrio(t.TempDir(), args...)
	must(t, err)
	t.Cleanup(func() { must(t, tr.stop()) })
	return tr
}

// killPrimary begins a failover. The sentinels promote a replica only if its link broke less than ten timeouts ago.
func (tr *trio) killPrimary(t *testing.T) {
	t.Helper()
	must(t, tr.primary.kill())
	for _, sentinel := range tr.sentinels {
		order(t, newClient(t, sentinel), "SENTINEL SET "+sentinelName+" down-after-milliseconds 2000")
	}
}

func TestAFailoverWithAllWritesIsNoLoss(t *testing.T) {
	t.Parallel()
	tr := newTrio(t)
	cfg := tr.config()
	cfg.WaitReplicas = 1
	s := openStore(t, cfg)
	wantLoss(t, s, "")
	if err := within(patience, func() error { return s.Probe(context.Background(), testKey(t)) }); err != nil { // waits for the replica
		t.Fatal(err)
	}
	tr.killPrimary(t)
	wantLoss(t, s, "")
	order(t, newClient(t, tr.replica), "FLUSHALL")
	wantLoss(t, s, "emptied")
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

func TestASuccessOutlivesAFailover(t *testing.T) {
	tr := newTrio(t)
	cfg := tr.config()
	cfg.WaitReplicas = 1
	s, other := openStore(t, cfg), openStore(t, cfg)
	ctx := context.Background()
	r := claimRequest(testKey(t))
	lease := eventually(t, s, r, Claimed).Lease

	// The replica does not answer, so the success is recorded but not replicated. Every retry, by any client, reports that.
	tr.replica.signal(t, syscall.SIGSTOP)
	const unsafe = "only 0 of DEDUP_WAIT_REPLICAS=1"
	wantError(t, "succeed", succeedUnder(s, lease, 200), unsafe)
	wantError(t, "the repeat", s.Succeed(ctx, r.Key, 200, payload, keep), unsafe)
	wantError(t, "the repeat of another", other.Succeed(ctx, r.Key, 200, payload, keep), unsafe)
	wantError(t, "probe", s.Probe(ctx, testKey(t)), unsafe)
	// Only a success waits for the replica.
	stats := newClient(t, tr.primary)
	must(t, stats.ConfigResetStat(ctx).Err())
	wantClaim(t, s, claimRequest(r.Key), Done)
	if calls, err := stats.Info(ctx, "commandstats").Result(); err != nil || strings.Contains(calls, "cmdstat_wait:") {
		t.Errorf("a claim waited for the replica (%v):\n%s", err, calls)
	}
	tr.replica.signal(t, syscall.SIGCONT)
	must(t, within(patience, func() error { return s.Succeed(ctx, r.Key, 200, payload, keep) }))

	must(t, s.Probe(ctx, testKey(t)))

	tr.killPrimary(t)
	eventually(t, s, claimRequest(r.Key), Done)
	eventually(t, other, claimRequest(testKey(t)), Claimed) // the new primary takes writes

	wantError(t, "succeed without a replica", within(0, func() error {
		return s.Succeed(ctx, testKey(t), 200, payload, keep)
	}), unsafe)
}
