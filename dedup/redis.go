package dedup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/redis/go-redis/v9"
)

// redisBackend runs operations on a single server, on the primary that Sentinel names, or on the primaries of a cluster.
type redisBackend struct {
	single     *redis.Client         // nil in a cluster
	cluster    *redis.ClusterClient  // nil outside a cluster
	client     redis.UniversalClient // whichever of the two is set
	dialer     *dialer
	scriptHash string
	replicas   int // DEDUP_WAIT_REPLICAS
	clocks     clocks
	markers    markers
}

func newRedis(cfg Config, settings *redisSettings) *redisBackend {
	redis.SetLogger(discardLogger{})
	b := &redisBackend{
		dialer:     &dialer{tls: settings.tls, wrap: cfg.Wrap},
		scriptHash: protocolHash(),
		replicas:   cfg.WaitReplicas,
		clocks:     clocks{latest: map[string]clockReading{}},
		markers:    markers{seen: map[string]mark{}, evictions: map[string]int64{}},
	}
	settings.Dialer = b.dialer.dial
	switch {
	case cfg.RedisCluster:
		cluster := settings.Cluster()
		cluster.DisableRoutingPolicies = true // they send COMMAND, which the ACL would have to allow
		b.cluster = redis.NewClusterClient(cluster)
		b.client = b.cluster
	case cfg.RedisSentinelMaster != "":
		b.single = redis.NewFailoverClient(settings.Failover())
		b.client = b.single
	default:
		single := settings.Simple()
		single.Network = settings.network
		b.single = redis.NewClient(single)
		b.client = b.single
	}
	return b
}

func (b *redisBackend) run(ctx context.Context, batch []*request) {
	if b.cluster == nil {
		if !b.runOn(ctx, b.single, batch) {
			b.dropConnections("") // with Sentinel, the pool may hold connections to several servers
		}
		return
	}
	byPrimary := map[*redis.Client][]*request{}
	for _, r := range batch {
		primary, err := b.cluster.MasterForKey(ctx, r.op.key)
		if err != nil { // no node reports the topology, which affects every key
			b.dropConnections("")
			failAll(batch, explain(err))
			return
		}
		byPrimary[primary] = append(byPrimary[primary], r)
	}
	var wg sync.WaitGroup
	for primary, part := range byPrimary {
		if len(byPrimary) == 1 {
			b.runOnNode(ctx, primary, part)
		} else {
			wg.Go(func() { b.runOnNode(ctx, primary, part) })
		}
	}
	wg.Wait()
	b.followRedirects(ctx, batch)
}

func (b *redisBackend) runOnNode(ctx context.Context, node *redis.Client, batch []*request) {
	if !b.runOn(ctx, node, batch) {
		b.dropConnections(node.Options().Addr)
	}
}

// runOn runs a batch on one server. It returns false if the server seems to be down or no longer the primary.
func (b *redisBackend) runOn(ctx context.Context, server *redis.Client, batch []*request) (healthy bool) {
	plain, scripted := splitPlain(batch)
	healthy = b.runScript(ctx, server, b.replicas, scripted) // first, because a renewal after a success would lose the lease
	if len(plain) == 0 {
		return healthy
	}
	remaining, plainHealthy := b.runPlain(ctx, server, plain)
	return b.runScript(ctx, server, b.replicas, remaining) && plainHealthy && healthy
}

// dropConnections discards the connections to an address, or all for "", so that the next batch looks up the primary again.
func (b *redisBackend) dropConnections(address string) {
	b.dialer.markStale(address)
	if b.cluster != nil {
		b.cluster.ReloadState(context.Background()) // asynchronous
	}
}

// followRedirects resends the requests that got MOVED or ASK through the cluster client, which follows both.
// This is not a retry, because a node does not execute what it redirects.
func (b *redisBackend) followRedirects(ctx context.Context, batch []*request) {
	var redirected []*request
	for _, r := range batch {
		if isRedirect(r.err) {
			redirected = append(redirected, r)
		}
	}
	if len(redirected) == 0 {
		return
	}
	b.cluster.ReloadState(ctx)
	b.runScript(ctx, b.cluster, 0, redirected)
	if b.replicas > 0 { // the client does not reveal which node WAIT would have to go to
		failUnconfirmed(redirected, errMoving)
	}
}

var errMoving = errors.New("written to a primary, but DEDUP_WAIT_REPLICAS cannot be checked while the slot is moving")

// waitCommand returns the WAIT for a batch, or nil if it needs none. Send it on the connection of the writes, because Redis
// counts the replicas that have that connection's writes.
func waitCommand(ctx context.Context, replicas int, batch []*request) *redis.IntCmd {
	if replicas == 0 || !slices.ContainsFunc(batch, func(r *request) bool { return r.op.confirm }) {
		return nil
	}
	return redis.NewIntCmd(ctx, "WAIT", replicas, replicaTimeout.Milliseconds())
}

// checkReplicas fails the requests that too few replicas confirmed. The caller's retry writes and waits again.
func checkReplicas(wait *redis.IntCmd, replicas int, batch []*request) {
	switch {
	case wait == nil:
	case wait.Err() != nil:
		failUnconfirmed(batch, fmt.Errorf("written to the primary, but waiting for DEDUP_WAIT_REPLICAS failed: %w", explain(wait.Err())))
	case int(wait.Val()) < replicas:
		failUnconfirmed(batch, fmt.Errorf("written to the primary, but only %d of DEDUP_WAIT_REPLICAS=%d replicas confirmed in time: "+
			"check that they are up and connected", wait.Val(), replicas))
	}
}

func failUnconfirmed(batch []*request, err error) {
	for _, r := range batch {
		if r.op.confirm && r.err == nil {
			r.err = err
		}
	}
}

// read takes the record and the clock from the same server. It tolerates a user without +pttl.
func (b *redisBackend) read(ctx context.Context, key string) (raw rawRecord, err error) {
	server := b.single
	if b.cluster != nil {
		if server, err = b.cluster.MasterForKey(ctx, key); err != nil {
			return raw, explain(err)
		}
	}
	pipeline := server.Pipeline()
	value, ttl, clock := pipeline.Get(ctx, key), pipeline.PTTL(ctx, key), pipeline.Time(ctx)
	execPipeline(ctx, pipeline)
	if err := clock.Err(); err != nil {
		return raw, explain(err)
	}
	if b.cluster != nil && isRedirect(value.Err()) {
		value, ttl = b.cluster.Get(ctx, key), b.cluster.PTTL(ctx, key)
	}
	raw.now = clock.Val().UnixMilli()
	if value.Err() == redis.Nil { // not errors.Is: a Sentinel failure may wrap redis.Nil
		return raw, nil
	}
	raw.value, raw.found, raw.ttl = value.Val(), true, max(0, ttl.Val())
	return raw, explain(value.Err())
}

func (b *redisBackend) close() error { return wrap("close redis client", b.client.Close()) }

// execPipeline runs a pipeline and makes sure that its commands carry the error. go-redis sets none on them when the server
// refuses the connection setup, such as the login, and their empty results would pass for replies.
func execPipeline(ctx context.Context, pipeline redis.Pipeliner) []redis.Cmder {
	commands, err := pipeline.Exec(ctx)
	if err != nil && !slices.ContainsFunc(commands, func(c redis.Cmder) bool { return c.Err() != nil }) {
		for _, c := range commands {
			c.SetErr(err)
		}
	}
	return commands
}

// discardLogger keeps go-redis from printing the errors that it also returns.
type discardLogger struct{}

func (discardLogger) Printf(context.Context, string, ...any) {}
