package dedup

import (
	"context"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"
)

// isPlain reports whether a plain SET can run the operation, at half the server cost of the script. That covers most
// messages: the claim of a new ID (SET NX) and the success of that claim write records that are known in advance.
func (op *operation) isPlain() bool {
	switch op.kind {
	case opClaim:
		return !op.hasDeadID // a redrive expects a dead record, which only the script can reopen
	case opSucceed:
		return op.created != 0 // our claim created the record, and is not known to be lost
	default:
		return false
	}
}

// splitPlain separates the requests that a plain SET can run from those that need the script.
func splitPlain(batch []*request) (plain, scripted []*request) {
	anyScripted := slices.ContainsFunc(batch, func(req *request) bool { return !req.op.isPlain() })
	if !anyScripted {
		return batch, nil // the usual case needs no allocation
	}

	for _, req := range batch {
		if req.op.isPlain() {
			plain = append(plain, req)
		} else {
			scripted = append(scripted, req)
		}
	}
	return plain, scripted
}

// runPlain runs operations as SET commands in one round trip. The records need the server's time in advance, so they
// get an estimate, which a TIME command in the same round trip verifies.
//
// It returns the requests that the script still has to run. healthy is false if an error calls for a new connection.
func (b *redisBackend) runPlain(
	ctx context.Context, server *redis.Client, batch []*request,
) (needScript []*request, healthy bool) {
	reading, err := b.clocks.reading(ctx, server)
	if err != nil {
		failAll(batch, withRemedy(err))
		return nil, !needsReconnect(err)
	}

	sentAt := time.Now()
	estimatedNow := reading.estimate(sentAt)

	pipeline := server.Pipeline()
	clock := pipeline.Time(ctx)
	queueSets(ctx, pipeline, batch, estimatedNow)
	wait := waitCommand(ctx, b.replicas, batch)
	if wait != nil {
		_ = pipeline.Process(ctx, wait) // only queues the command
	}
	commands := execPipeline(ctx, pipeline)

	timesAccurate := false
	if clock.Err() == nil {
		actualNow := clock.Val().UnixMilli()
		b.clocks.update(server.Options().Addr, clockReading{clock: actualNow, sent: sentAt})
		timesAccurate = isAccurate(estimatedNow, actualNow, time.Since(sentAt))
	}

	sets := commands[1:] // after TIME
	needScript, healthy = checkSets(batch, sets, timesAccurate)
	checkReplicas(wait, b.replicas, batch)

	return needScript, healthy
}

// queueSets adds one SET per request to the pipeline. It also gives each request the reply that is right if its SET
// succeeds.
func queueSets(ctx context.Context, pipeline redis.Pipeliner, batch []*request, now int64) {
	payloads := make([]byte, 0, processingSize*len(batch))
	for _, req := range batch {
		// The stored record is not read, so decide as if there were none. A success then gets the time of its claim
		// from the operation.
		decision := decide(nil, &req.op, now)
		if req.op.created != 0 {
			decision.record.firstClaimed = req.op.created
		}
		req.reply = reply{code: decision.code, now: now, record: decision.record}

		payloads = appendRecord(payloads, decision.record)
		req.payloadEnd = len(payloads)
	}
	assignPayloads(batch, string(payloads))

	for _, req := range batch {
		ttl := time.Duration(req.op.retention) * time.Millisecond
		if req.op.kind == opClaim {
			pipeline.SetNX(ctx, req.op.key, &req.payload, ttl)
		} else {
			pipeline.Set(ctx, req.op.key, &req.payload, ttl)
		}
	}
}

// checkSets reads the result of each request's SET, and fails the request if the SET failed. It returns what the
// script still has to run: claims that found a record, and claims that were written with inaccurate times.
// healthy is false if an error calls for a new connection.
func checkSets(batch []*request, sets []redis.Cmder, timesAccurate bool) (needScript []*request, healthy bool) {
	healthy = true
	for i, req := range batch {
		if err := sets[i].Err(); err != nil {
			req.fail(withRemedy(err))
			if needsReconnect(err) {
				healthy = false
			}
			continue
		}

		setNX, isClaim := sets[i].(*redis.BoolCmd)
		if !isClaim {
			continue // a success is written unconditionally, and has no lease to get wrong
		}

		keyExisted := !setNX.Val()
		if keyExisted {
			needScript = append(needScript, req)
		} else if !timesAccurate {
			// The stored times are unreliable, so delete the record and claim again.
			needScript = append(needScript, releaseRequest(&req.op), req)
		}
	}

	return needScript, healthy
}

// releaseRequest returns a request that undoes a claim.
func releaseRequest(claim *operation) *request {
	return &request{op: operation{
		kind:      opRelease,
		key:       claim.key,
		token:     claim.token,
		retention: claim.retention,
	}}
}
