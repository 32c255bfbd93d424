package dedup

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"
)

// isPlain reports whether a plain SET can run the operation, at half the server cost of the script. That covers most
// messages: the claim of a new ID (SET NX) and the success of that claim write records that are known in advance.
func (op *operation) isPlain() bool {
	return op.kind == opClaim && !op.hasDeadID || op.kind == opSucceed && op.created != 0
}

func splitPlain(batch []*request) (plain, scripted []*request) {
	if !slices.ContainsFunc(batch, func(r *request) bool { return !r.op.isPlain() }) {
		return batch, nil
	}
	for _, r := range batch {
		if r.op.isPlain() {
			plain = append(plain, r)
		} else {
			scripted = append(scripted, r)
		}
	}
	return plain, scripted
}

// runPlain runs plain operations in one round trip. It returns the requests that the script still has to run:
// claims that found a record, and claims written with a wrong estimate of the server's clock.
// Until the script has repeated a claim with wrong times, a duplicate can take that claim over, and is then flagged needlessly.
func (b *redisBackend) runPlain(ctx context.Context, server *redis.Client, batch []*request) (remaining []*request, healthy bool) {
	reading, err := b.clocks.reading(ctx, server)
	if err != nil {
		failAll(batch, explain(err))
		return nil, !needsReconnect(err)
	}
	sent := time.Now()
	now := reading.estimate(sent)
	pipeline := server.Pipeline()
	clock := pipeline.Time(ctx)
	queueSets(ctx, pipeline, batch, now)
	wait := waitCommand(ctx, b.replicas, batch)
	if wait != nil {
		_ = pipeline.Process(ctx, wait)
	}
	sets := execPipeline(ctx, pipeline)[1:]
	if clock.Err() == nil {
		b.clocks.update(server.Options().Addr, clockReading{clock.Val().UnixMilli(), sent})
	}
	accurate := clock.Err() == nil && isAccurate(now, clock.Val().UnixMilli(), time.Since(sent))
	healthy = true
	for i, r := range batch {
		created, isClaim := sets[i].(*redis.BoolCmd)
		switch err := sets[i].Err(); {
		case err != nil:
			r.reply, r.err = reply{}, explain(err)
			healthy = healthy && !needsReconnect(err)
		case isClaim && !created.Val():
			remaining = append(remaining, r)
		case isClaim && !accurate: // all times in the record are wrong: delete it and claim again
			release := &request{op: operation{kind: opRelease, key: r.op.key, token: r.op.token, retention: r.op.retention}}
			remaining = append(remaining, release, r)
		}
	}
	checkReplicas(wait, b.replicas, batch)
	return remaining, healthy
}

// queueSets queues one SET per request, and sets the reply that is right if the SET succeeds.
func queueSets(ctx context.Context, pipeline redis.Pipeliner, batch []*request, now int64) {
	buffer := make([]byte, 0, processingSize*len(batch))
	for _, r := range batch {
		d := decide(nil, &r.op, now)
		d.record.firstClaimed = cmp.Or(r.op.created, now)
		r.reply = reply{code: d.code, now: now, record: d.record}
		buffer = appendRecord(buffer, d.record)
		r.payloadEnd = len(buffer)
	}
	slicePayloads(batch, string(buffer))
	for _, r := range batch {
		ttl := time.Duration(r.op.retention) * time.Millisecond
		if r.op.kind == opClaim {
			pipeline.SetNX(ctx, r.op.key, &r.payload, ttl)
		} else {
			pipeline.Set(ctx, r.op.key, &r.payload, ttl)
		}
	}
}

// clocks remembers the servers' clocks, because a record written by SET needs the server's time in advance.
type clocks struct {
	mu     sync.Mutex
	latest map[string]clockReading // by address
}

// clockReading is a reply to TIME, in milliseconds, and the local time at which the command was sent.
type clockReading struct {
	clock int64
	sent  time.Time
}

// reading returns the latest reading of a server's clock, and asks the server if there is none.
func (c *clocks) reading(ctx context.Context, server *redis.Client) (clockReading, error) {
	c.mu.Lock()
	r, ok := c.latest[server.Options().Addr]
	c.mu.Unlock()
	if ok {
		return r, nil
	}
	sent := time.Now()
	clock, err := server.Time(ctx).Result()
	if err == nil {
		r = clockReading{clock.UnixMilli(), sent}
		c.update(server.Options().Addr, r)
	}
	return r, err
}

func (c *clocks) update(address string, r clockReading) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.latest[address] = r
}

// estimate returns the server's clock at a local time. The result is up to a round trip ahead but never behind,
// so no lease ends on the server before it ends here.
func (r clockReading) estimate(at time.Time) int64 { return r.clock + milliseconds(at.Sub(r.sent)) }

// isAccurate reports whether an estimate was good enough for a lease. It is not after a clock step or a suspend of this host.
func isAccurate(estimate, actual int64, roundTrip time.Duration) bool {
	const maxAhead = time.Second
	return actual <= estimate+milliseconds(roundTrip) && estimate <= actual+milliseconds(maxAhead)
}
