package dedup

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"
)

// allAddresses stands for every server where a function takes one server's address.
const allAddresses = ""

// redisBackend runs operations on a single server, on the primary that Sentinel names, or on a cluster's primaries.
type redisBackend struct {
	single     *redis.Client         // nil in a cluster
	cluster    *redis.ClusterClient  // nil outside a cluster
	client     redis.UniversalClient // whichever of the two is set
	dialer     *dialer
	scriptHash string
	replicas   int // DEDUP_WAIT_REPLICAS
	clocks     serverClocks
	markers    markerHistory
	evictions  map[string]evictionCount // by address; guarded by markers.mu
	recent     *recentRecords
	failsOver  bool // Sentinel or a cluster

	evictionsSeen atomic.Int64 // how often a renewal of the markers has found new evictions

	enforcesSlots atomic.Bool // the keys of one call must share a slot

	// What the server has denied is not asked again, because that would only fill its ACL LOG.
	infoDenied     atomic.Bool
	settingsDenied atomic.Bool // both INFO and CONFIG GET
}

// newRedis returns a backend with a client for a cluster, for Sentinel or for a single server. It does not connect.
func newRedis(cfg Config, settings *redisSettings) *redisBackend {
	redis.SetLogger(discardLogger{})

	backend := &redisBackend{
		dialer:     &dialer{tls: settings.tls, wrap: cfg.Wrap},
		scriptHash: scriptHash(protocolSource),
		replicas:   cfg.WaitReplicas,
		clocks:     serverClocks{latest: map[string]clockReading{}},
		markers:    markerHistory{seen: map[string]markerValue{}},
		evictions:  map[string]evictionCount{},
		recent:     newRecentRecords(),
		failsOver:  cfg.RedisCluster || cfg.RedisSentinelMaster != "",
	}

	options := settings.UniversalOptions
	options.Dialer = backend.dialer.dial
	options.OnConnect = backend.forgetDenials

	switch {
	case cfg.RedisCluster:
		clusterOptions := options.Cluster()
		clusterOptions.DisableRoutingPolicies = true // they send COMMAND, which the ACL would have to allow
		backend.cluster = redis.NewClusterClient(clusterOptions)
		backend.cluster.OnNewNode(useClusterSlots)
		backend.client = backend.cluster
		backend.enforcesSlots.Store(true)

	case cfg.RedisSentinelMaster != "":
		backend.single = redis.NewFailoverClient(options.Failover())
		backend.client = backend.single

	default:
		singleOptions := options.Simple()
		singleOptions.Network = settings.network
		backend.single = redis.NewClient(singleOptions)
		backend.client = backend.single
	}

	return backend
}

// forgetDenials is called for each new connection, which may lead to a server with other permissions.
func (b *redisBackend) forgetDenials(context.Context, *redis.Conn) error {
	b.infoDenied.Store(false)
	b.settingsDenied.Store(false)
	return nil
}

// run executes a batch. If a server seems to be down or no longer the primary, the next batch connects anew.
func (b *redisBackend) run(ctx context.Context, batch []*request) {
	defer b.recent.observe(batch, time.Now())

	if b.cluster != nil {
		b.runOnCluster(ctx, batch)
		return
	}

	healthy := b.runOnServer(ctx, b.single, batch)
	if !healthy {
		b.dropConnections(allAddresses) // with Sentinel, the pool may hold connections to several servers
	}
}

// runOnCluster sends each request to the primary that serves its key. The primaries work concurrently.
func (b *redisBackend) runOnCluster(ctx context.Context, batch []*request) {
	byPrimary := map[*redis.Client][]*request{}
	for _, req := range batch {
		primary, err := b.cluster.MasterForKey(ctx, req.op.key)
		if err != nil { // no node reports the topology, which affects every key
			b.dropConnections(allAddresses)
			failAll(batch, withRemedy(err))
			return
		}
		byPrimary[primary] = append(byPrimary[primary], req)
	}

	var wg sync.WaitGroup
	for primary, requests := range byPrimary {
		if len(byPrimary) == 1 { // needs no goroutine
			b.runOnNode(ctx, primary, requests)
		} else {
			wg.Go(func() { b.runOnNode(ctx, primary, requests) })
		}
	}
	wg.Wait()

	b.followRedirects(ctx, batch)
}

// runOnNode runs a batch on one node of a cluster, and drops the connections to that node if it is not healthy.
func (b *redisBackend) runOnNode(ctx context.Context, node *redis.Client, batch []*request) {
	healthy := b.runOnServer(ctx, node, batch)
	if !healthy {
		b.dropConnections(node.Options().Addr)
	}
}

// runOnServer runs a batch on one server, with plain SET commands where possible and with the script otherwise.
// It returns false if the server seems to be down or no longer the primary.
func (b *redisBackend) runOnServer(ctx context.Context, server *redis.Client, batch []*request) (healthy bool) {
	plain, scripted := splitPlain(batch)

	// Renewals are scripted and successes are plain, so the script goes first. In the other order, a renewal could
	// find its record done already, and report its lease as lost.
	scriptHealthy := b.runScript(ctx, server, b.replicas, scripted)
	if len(plain) == 0 {
		return scriptHealthy
	}
	if !scriptHealthy && isTimeout(scripted[0].err) { // do not wait for a silent server twice
		failAll(plain, scripted[0].err)
		return false
	}

	needScript, plainHealthy := b.runPlain(ctx, server, plain)
	fallbackHealthy := b.runScript(ctx, server, b.replicas, needScript)

	return scriptHealthy && plainHealthy && fallbackHealthy
}

// dropConnections discards the connections to an address, or to allAddresses, so that the next batch looks up the
// primary again.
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
	for _, req := range batch {
		if isRedirect(req.err) {
			redirected = append(redirected, req)
		}
	}
	if len(redirected) == 0 {
		return
	}

	b.cluster.ReloadState(ctx)

	// Waiting for replicas needs the node that took the write, which the cluster client does not reveal.
	// So run without waiting, and then fail the requests that needed a confirmation.
	const noReplicas = 0
	b.runScript(ctx, b.cluster, noReplicas, redirected)
	if b.replicas > 0 {
		failUnconfirmed(redirected, errSlotMoving)
	}
}

// read returns a key's value, with the clock of the same server. Without the permission +pttl, the ttl is 0.
func (b *redisBackend) read(ctx context.Context, key string) (rawRecord, error) {
	server, err := b.primaryForKey(ctx, key)
	if err != nil {
		return rawRecord{}, withRemedy(err)
	}

	pipeline := server.Pipeline()
	value := pipeline.Get(ctx, key)
	ttl := pipeline.PTTL(ctx, key)
	clock := pipeline.Time(ctx)
	execPipeline(ctx, pipeline)
	if err := clock.Err(); err != nil {
		return rawRecord{}, withRemedy(err)
	}

	if b.cluster != nil && isRedirect(value.Err()) { // the cluster client follows the redirect
		value = b.cluster.Get(ctx, key)
		ttl = b.cluster.PTTL(ctx, key)
	}

	now := clock.Val().UnixMilli()
	if value.Err() == redis.Nil { // not errors.Is: a Sentinel failure may wrap redis.Nil
		return rawRecord{now: now}, nil
	}

	raw := rawRecord{
		value: value.Val(),
		found: true,
		now:   now,
		ttl:   max(0, ttl.Val()), // PTTL is negative for a key without an expiry
	}
	return raw, withRemedy(value.Err())
}

// primaryForKey returns the client of the server that has the key.
func (b *redisBackend) primaryForKey(ctx context.Context, key string) (*redis.Client, error) {
	if b.cluster == nil {
		return b.single, nil
	}
	return b.cluster.MasterForKey(ctx, key)
}

// forEachPrimary calls visit for the single server, or concurrently for each primary of a cluster.
func (b *redisBackend) forEachPrimary(ctx context.Context, visit func(context.Context, *redis.Client) error) error {
	if b.cluster == nil {
		return withRemedy(visit(ctx, b.single))
	}
	return withRemedy(b.cluster.ForEachMaster(ctx, visit))
}

// ping checks that every primary answers.
func (b *redisBackend) ping(ctx context.Context) error {
	return b.forEachPrimary(ctx, func(ctx context.Context, node *redis.Client) error {
		return node.Ping(ctx).Err()
	})
}

func (b *redisBackend) close() error { return wrap("close redis client", b.client.Close()) }

// execPipeline runs a pipeline and returns its commands, which carry any error.
func execPipeline(ctx context.Context, pipeline redis.Pipeliner) []redis.Cmder {
	commands, _ := pipeline.Exec(ctx) //nolint:errcheck // even a refused login is set on each command
	return commands
}

// discardLogger keeps go-redis from printing the errors that it also returns.
type discardLogger struct{}

func (discardLogger) Printf(context.Context, string, ...any) {}
