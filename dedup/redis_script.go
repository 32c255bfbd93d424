package dedup

import (
	"context"
	"crypto/fips140"
	_ "embed"

	"github.com/redis/go-redis/v9"
)

//go:embed scripts/protocol.lua
var protocolSource string

// scriptHash returns the SHA-1 by which Redis knows a script. GODEBUG=fips140=only forbids SHA-1, but this hash is
// only a name and protects nothing.
func scriptHash(source string) (hash string) {
	fips140.WithoutEnforcement(func() {
		hash = redis.NewScript(source).Hash()
	})
	return hash
}

// executor is a client of one server or of a cluster.
type executor interface {
	Process(ctx context.Context, command redis.Cmder) error
	Pipeline() redis.Pipeliner
}

// runScript runs requests through the protocol script, and waits for the given number of replicas.
// It returns false if the server seems to be down or no longer the primary.
func (b *redisBackend) runScript(ctx context.Context, server executor, replicas int, batch []*request) (healthy bool) {
	if len(batch) == 0 {
		return true
	}

	healthy = b.evalOrLoad(ctx, server, replicas, batch)

	var refused []*request
	for _, req := range batch {
		if isCrossSlot(req.err) {
			refused = append(refused, req)
		}
	}
	if len(refused) == 0 {
		return healthy
	}

	// One endpoint can enforce slots too, as a cluster of one shard does. It has not executed these requests.
	b.enforcesSlots.Store(true)
	stillHealthy := b.evalOrLoad(ctx, server, replicas, refused)
	return healthy && stillHealthy
}

// evalOrLoad calls the script by its hash, and sends its source if the server lacks it.
func (b *redisBackend) evalOrLoad(ctx context.Context, server executor, replicas int, batch []*request) (healthy bool) {
	scriptMissing, healthy := b.eval(ctx, server, replicas, batch, "EVALSHA", b.scriptHash)
	if len(scriptMissing) == 0 {
		return healthy
	}

	// A restart, failover or flush removed the script, so these requests did nothing.
	// EVAL loads the script again without the permission that SCRIPT LOAD would need.
	_, healthy = b.eval(ctx, server, replicas, scriptMissing, "EVAL", protocolSource)
	return healthy
}

// eval runs requests in one round trip, by EVAL with the script's source or by EVALSHA with its hash. It returns the
// requests for which the server did not have the script. healthy is false if an error calls for a new connection.
func (b *redisBackend) eval(
	ctx context.Context, server executor, replicas int, batch []*request, command, script string,
) (scriptMissing []*request, healthy bool) {
	groups := b.splitIntoCalls(batch)
	commands := make([]redis.Cmder, len(groups), len(groups)+1) // one more for WAIT
	for i, group := range groups {
		commands[i] = redis.NewSliceCmd(ctx, scriptCommand(command, script, group)...)
	}

	wait := waitCommand(ctx, replicas, batch)
	if wait != nil {
		commands = append(commands, wait)
	}

	execute(ctx, server, commands)

	healthy = true
	for i, group := range groups {
		replies, err := commands[i].(*redis.SliceCmd).Result()
		if redis.HasErrorPrefix(err, "NOSCRIPT") {
			scriptMissing = append(scriptMissing, group...)
		}

		groupHealthy := setScriptResults(group, replies, err)
		healthy = healthy && groupHealthy
	}

	checkReplicas(wait, replicas, batch)
	return scriptMissing, healthy
}

// setScriptResults gives each request of one script command its reply or error. If the command as a whole failed,
// every request gets commandErr. It returns false if an error calls for a new connection.
func setScriptResults(requests []*request, replies []any, commandErr error) (healthy bool) {
	healthy = true
	for i, req := range requests {
		err := commandErr
		if commandErr == nil {
			req.reply, err = readReply(replies, i)
		}

		req.err = withRemedy(err)
		if needsReconnect(err) {
			healthy = false
		}
	}

	return healthy
}

// execute runs commands in one round trip. Each command carries its own error.
func execute(ctx context.Context, server executor, commands []redis.Cmder) {
	if len(commands) == 1 {
		_ = server.Process(ctx, commands[0])
		return
	}

	pipeline := server.Pipeline()
	_ = pipeline.BatchProcess(ctx, commands...)
	execPipeline(ctx, pipeline)
}

// splitIntoCalls splits a batch that is not empty into groups, each of which becomes one call of the script.
//
// Few calls are cheapest, but a call blocks the server's other clients, so it ends after batchSize requests.
// In a cluster all keys of a call must share a slot, so it ends with its key. Consecutive requests
// on the same key always stay together, so that nothing can run between them.
func (b *redisBackend) splitIntoCalls(batch []*request) [][]*request {
	var groups [][]*request
	start := 0
	for i, req := range batch {
		callIsFull := b.enforcesSlots.Load() || i-start >= batchSize
		if i > 0 && callIsFull && req.op.key != batch[i-1].op.key {
			groups = append(groups, batch[start:i])
			start = i
		}
	}

	return append(groups, batch[start:])
}
