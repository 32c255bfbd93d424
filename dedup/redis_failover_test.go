package dedup

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"rabbitonce/dedup/secure"
)

// patience is how long a fail-over may take on a busy machine.
const patience = 30 * time.Second

func (s *redisServer) signal(t *testing.T, signal syscall.Signal) {
	t.Helper()
	must(t, s.process.Process.Signal(signal))
}

// wantError demands an error with this text in it, or one of several, which |
// separates, where it is not certain which comes first.
func wantError(t *testing.T, what string, err error, want string) {
	t.Helper()
	if err != nil {
		for text := range strings.SplitSeq(want, "|") {
			if strings.Contains(err.Error(), text) {
				return
			}
		}
	}
	t.Errorf("%s: %v; want %q", what, err, want)
}

// eventually claims until the store answers, and demands a verdict.
func eventually(t *testing.T, s *Store, r ClaimRequest, want Verdict) Claim {
	t.Helper()
	var c Claim
	err := within(patience, func() (err error) {
		c, err = s.Claim(context.Background(), r)
		return err
	})
	if err != nil || c.Verdict != want {
		t.Fatalf("claim: %v, %v; want %v", c.Verdict, err, want)
	}
	return c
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

	must(t, tr.primary.kill())
	eventually(t, s, claimRequest(r.Key), Done)
	eventually(t, other, claimRequest(testKey(t)), Claimed) // the new primary takes writes

	wantError(t, "succeed without a replica", within(0, func() error {
		return s.Succeed(ctx, testKey(t), 200, payload, keep)
	}), unsafe)
}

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
	must(t, server.start())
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

// TestASlotThatMoves takes operations through all stages of a move: before,
// during (ASK), and after (MOVED).
func TestASlotThatMoves(t *testing.T) {
	c := newCluster(t, 0)
	s := openStore(t, c.config())
	waiting := c.config()
	waiting.WaitReplicas = 1
	careful := openStore(t, waiting)
	ctx := context.Background()

	key, slot := keyOn(t, c, 0)
	elsewhere, _ := keyOn(t, c, 2)
	r := claimRequest(key)
	eventually(t, s, r, Claimed)
	eventually(t, s, claimRequest(elsewhere), Claimed)
	eventually(t, careful, claimRequest(elsewhere), Busy)

	from, to := newClient(t, c.primaries[0]), newClient(t, c.primaries[1])
	fromID, err := from.Do(ctx, "CLUSTER", "MYID").Text()
	must(t, err)
	toID, err := to.Do(ctx, "CLUSTER", "MYID").Text()
	must(t, err)
	must(t, to.Do(ctx, "CLUSTER", "SETSLOT", slot, "IMPORTING", fromID).Err())
	must(t, from.Do(ctx, "CLUSTER", "SETSLOT", slot, "MIGRATING", toID).Err())
	must(t, from.Do(ctx, "MIGRATE", "127.0.0.1", c.primaries[1].port(), key, 0, 5000).Err())

	// A batch with keys on two nodes, one of them on its way. The target has
	// not seen the script yet.
	batch := []*request{
		{op: operation{kind: opClaim, key: elsewhere, token: NewToken(), lease: 1000, deadline: 1000, retention: 60_000}},
		{op: operation{kind: opRenew, key: key, token: r.Token, lease: 60_000, retention: 60_000}},
		{op: operation{kind: opRenew, key: key, token: NewToken(), lease: 60_000, retention: 60_000}},
	}
	s.backend.run(ctx, batch)
	for i, want := range []replyCode{codeBusy, codeApplied, codeNotOurs} {
		if batch[i].err != nil || batch[i].reply.code != want {
			t.Errorf("while the slot moves, call %d: %q, %v; want %q", i, batch[i].reply.code, batch[i].err, want)
		}
	}
	wantError(t, "a success that replicas must have", careful.Succeed(ctx, key, 200, payload, keep), "the slot is moving")
	if err := s.Succeed(ctx, key, 200, payload, keep); err != nil {
		t.Error("while the slot moves: ", err)
	}

	for _, node := range c.primaries {
		must(t, newClient(t, node).Do(ctx, "CLUSTER", "SETSLOT", slot, "NODE", toID).Err())
	}
	wantClaim(t, s, claimRequest(key), Done)
	// The new place is known before long: nothing is redirected any more.
	if err := within(patience, func() error {
		return ignoring(careful.Succeed(ctx, key, 200, payload, keep), "only 0 of DEDUP_WAIT_REPLICAS=1")
	}); err != nil {
		t.Error("after the move: ", err)
	}
}

// ignoring drops the error that has this text.
func ignoring(err error, text string) error {
	if err != nil && strings.Contains(err.Error(), text) {
		return nil
	}
	if err == nil {
		return errors.New("no error")
	}
	return err
}

func TestAClusterThatLosesANode(t *testing.T) {
	c := newCluster(t, 1, "--appendonly", "yes", "--appendfsync", "always") // the first primary has a replica
	cfg := c.config()
	cfg.WaitReplicas = 1
	careful, s := openStore(t, cfg), openStore(t, c.config())
	ctx := context.Background()
	onFirst, _ := keyOn(t, c, 0)
	onThird, _ := keyOn(t, c, 2)
	eventually(t, careful, claimRequest(onFirst), Claimed)
	eventually(t, s, claimRequest(onThird), Claimed)
	must(t, within(patience, func() error { return careful.Succeed(ctx, onFirst, 200, payload, keep) }))

	// Its replica takes over, with what it had to have.
	must(t, c.primaries[0].kill())
	eventually(t, careful, claimRequest(onFirst), Done)
	eventually(t, s, claimRequest(onThird), Busy)

	// No replica: nothing of the cluster is served until the node is back.
	must(t, c.primaries[2].kill())
	if err := within(patience, func() error {
		_, err := s.Claim(ctx, claimRequest(onFirst))
		return ignoring(err, "CLUSTERDOWN")
	}); err != nil {
		t.Error("without the third node: ", err)
	}
	_, err := s.Claim(ctx, claimRequest(onFirst))
	wantError(t, "claim", err, "does not serve all slots")
	must(t, c.primaries[2].start())
	eventually(t, s, claimRequest(onFirst), Done)
	eventually(t, s, claimRequest(onThird), Busy)
}

func TestWrongKindsOfServers(t *testing.T) {
	c, tr := sharedCluster.get(t), sharedTrio.get(t)
	key, _ := keyOn(t, c, 0)
	with := func(cfg Config, change func(*Config)) Config {
		change(&cfg)
		return cfg
	}
	for name, test := range map[string]struct {
		cfg  Config
		want string
	}{
		"a node of a cluster as one server": {Config{Store: StoreRedis, RedisURL: secure.Secret("redis://" + c.primaries[1].address)}, "set REDIS_CLUSTER=true"},
		"one server as a cluster":           {with(shared.config(), func(c *Config) { c.RedisCluster = true }), "unset REDIS_CLUSTER"},
		"one server as a sentinel":          {with(shared.config(), func(c *Config) { c.RedisSentinelMaster = "main" }), "no sentinel in REDIS_URL"},
		"another name of the primary":       {with(tr.config(), func(c *Config) { c.RedisSentinelMaster = "other" }), "REDIS_SENTINEL_MASTER"},
		"a sentinel as one server":          {Config{Store: StoreRedis, RedisURL: secure.Secret("redis://" + tr.sentinels[0].address)}, "unknown command"},
	} {
		t.Run(name, func(t *testing.T) {
			s := openStore(t, test.cfg)
			_, err := s.Claim(context.Background(), claimRequest(key))
			wantError(t, "claim", err, test.want)
			if _, found, err := s.Inspect(context.Background(), key); err == nil && name != "a sentinel as one server" {
				t.Errorf("inspect: found %v, no error", found)
			}
			s.Advise(context.Background())
		})
	}
}
