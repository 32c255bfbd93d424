package dedup

import (
	"context"
	_ "embed"
	"encoding/hex"
	"fmt"
	"strings"
	"time"
)

//go:embed scripts/checkin.lua
var checkInSource string

// checkIn is what a replica writes into the list of the replicas that remember successes.
type checkIn struct {
	name     string
	lease    time.Duration // how long the replica stays listed
	position int64         // the store had recorded the replica's successes before this position
	serial   int64         // of the latest recall that the replica has applied
}

// recall asks the replicas to drop successes from their memory. The store keeps only the latest recall.
type recall struct {
	serial   int64  // 0 if there has been none
	previous int64  // the serial of the recall that this one has replaced
	scope    string // see isInScope
}

// checkIn lists a replica under a key. It returns the position of the replica's last check-in that the server still
// has, or -1, and the latest recall.
func (b *redisBackend) checkIn(ctx context.Context, key string, c checkIn) (lastPosition int64, latest recall, err error) {
	args := []any{markerLifetime.Milliseconds(), "check-in", c.name, c.lease.Milliseconds(), c.position, c.serial}
	text, err := b.client.Eval(ctx, checkInSource, []string{key}, args...).Text()
	if err != nil {
		return 0, recall{}, withRemedy(err)
	}

	_, err = fmt.Sscanf(text, "%d %d %d %x", &lastPosition, &latest.serial, &latest.previous, &latest.scope)
	return lastPosition, latest, err
}

// postRecall posts a recall under a key, unless the server has the recall with the serial posted. It returns the serial
// for the next call, and the number of listed replicas that have not confirmed the recall.
func (b *redisBackend) postRecall(ctx context.Context, key, scope string, posted int64) (serial int64, unconfirmed int, err error) {
	args := []any{markerLifetime.Milliseconds(), "recall", posted, hex.EncodeToString([]byte(scope))}
	text, err := b.client.Eval(ctx, checkInSource, []string{key}, args...).Text()
	if err != nil && strings.Contains(err.Error(), "OOM") { // the replicas cannot check in either, so their listings expire
		return 0, 0, fmt.Errorf("%w (the server is out of memory: raise maxmemory, or try again in a minute)", err)
	}
	if err != nil {
		return 0, 0, withRemedy(err)
	}

	_, err = fmt.Sscan(text, &serial, &unconfirmed)
	return serial, unconfirmed, err
}

// countEvictions returns how often a renewal of the markers has found new evictions.
func (b *redisBackend) countEvictions() int64 { return b.evictionsSeen.Load() }

// countDisconnects returns how many connections have been closed.
func (b *redisBackend) countDisconnects() int64 { return b.dialer.disconnects.Load() }
