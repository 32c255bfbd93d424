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

// checkIn is what a replica writes into the list of the replicas that remember records.
type checkIn struct {
	name     string
	lease    time.Duration // how long the replica stays listed
	position int64         // the store had the replica's records before this position
	serial   int64         // of the latest recall that the replica has applied
	expected int64         // the position of its last check-in; if the list has a lower one, the new position is 0
}

// checkInReply is what a check-in finds.
type checkInReply struct {
	position int64 // of the replica's last check-in that the server still has, or -1
	recall   recall
	peers    map[string]peer // by name
}

// recall asks the replicas to drop records from their memory. The store keeps only the latest recall.
type recall struct {
	serial   int64  // 0 if there has been none
	previous int64  // the serial of the recall that this one has replaced
	scope    string // see isInScope
}

// peer is another replica's line in the list.
type peer struct {
	position int64
	left     time.Duration // until the line expires
}

// checkIn lists a replica under a key.
func (b *redisBackend) checkIn(ctx context.Context, key string, c checkIn) (checkInReply, error) {
	args := []any{markerLifetime.Milliseconds(), "check-in", c.name, c.lease.Milliseconds(), c.position, c.serial, c.expected}
	text, err := b.client.Eval(ctx, checkInSource, []string{key}, args...).Text()
	if err != nil {
		return checkInReply{}, withRemedy(err)
	}

	found := checkInReply{peers: map[string]peer{}}
	head, lines, _ := strings.Cut(text, "\n")

	var now int64
	_, err = fmt.Sscanf(head, "%d %d %d %d %x", &now, &found.position, &found.recall.serial, &found.recall.previous, &found.recall.scope)
	if err != nil {
		return checkInReply{}, err
	}

	for line := range strings.Lines(lines) {
		var name string
		var expires, position int64
		_, err := fmt.Sscan(line, &name, &expires, &position)
		if err == nil && name != c.name {
			found.peers[name] = peer{position: position, left: time.Duration(expires-now) * time.Millisecond}
		}
	}
	return found, nil
}

// postRecall posts a recall under a key, unless the server has the recall with the serial posted, or another that some
// replica has yet to read. It returns the serial for the next call, and the number of replicas that are still awaited.
func (b *redisBackend) postRecall(ctx context.Context, key, scope string, posted int64) (serial int64, unconfirmed int, err error) {
	args := []any{markerLifetime.Milliseconds(), "recall", posted, hex.EncodeToString([]byte(scope))}
	text, err := b.client.Eval(ctx, checkInSource, []string{key}, args...).Text()
	if err != nil && strings.Contains(err.Error(), "OOM") { // the replicas cannot check in either, so their listings expire
		return 0, 0, fmt.Errorf("%w (the server is out of memory: raise maxmemory, or try again in five minutes)", err)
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
