package dedup

import (
	"hash/maphash"
	"math"
	"strings"
	"sync"
	"time"
)

const (
	// maxRecent is how many records a replica remembers.
	maxRecent = 10_000
	// recentBytes is the room for them and their IDs. With IDs of over 48 bytes, fewer records are remembered.
	recentBytes = (48 + doneSize) * maxRecent
	// recentBuckets is the size of the index.
	recentBuckets = 1 << 13
)

// recentRecords remembers the latest successes and unknown outcomes that this process has recorded. Each has a position,
// which counts up from 1. It is safe for concurrent use.
//
// The entries and their bytes are in two rings, and each entry links to the previous one in its bucket of the index.
// A link to an overwritten entry ends the chain, so nothing is ever removed. That takes about 1 MB, and no
// allocation for a message. A map of keys would take twice as much.
type recentRecords struct {
	mu    sync.Mutex
	since time.Time // only operations that were sent after this are remembered; zero: none is

	ring    *recentRing // nil until the first record
	latest  int64       // the position of the latest record
	written int64       // how many bytes have passed through the ring of bytes
	seed    maphash.Seed

	bases      []string // see splitKey; there are few for each queue
	baseNumber map[string]uint16
}

// recentRing must have no pointers, because the garbage collector does not see it: see newRing.
type recentRing struct {
	entries [maxRecent]recentEntry
	bytes   [recentBytes]byte    // for each entry its ID, and then its encoded record
	buckets [recentBuckets]int64 // the position of the bucket's latest entry
}

// recentEntry describes one record in the ring.
type recentEntry struct {
	expires      int64 // by the store's clock, in Unix milliseconds
	knownUntil   int64 // see knownRecord; 0 once the record is dropped
	start        int64 // the value of written before the ID was added
	idLength     uint16
	recordLength uint16
	base         uint16
	back         uint16 // the distance to the previous entry in the bucket; 0 if there is none
}

// knownRecord is a record that this process has written, and can write again.
type knownRecord struct {
	key    string
	record *record

	// Of a result:
	position int64
	expires  int64 // by the store's clock, in Unix milliseconds

	// knownUntil ends the time in which a result may be written again, one retention after it was recorded. An unknown
	// outcome expires later, but another process can settle it with a success, whose expiry must not pass for a loss.
	knownUntil int64

	// Of a claim:
	lease *Lease
}

func newRecentRecords() *recentRecords {
	return &recentRecords{seed: maphash.MakeSeed(), baseNumber: map[string]uint16{}}
}

// splitKey splits a key into its ID and its base, which names the prefix, the consumer and the ID's source: see id.Key.
func splitKey(key string) (base, messageID string) {
	_, afterPrefix, _ := strings.Cut(key, ":")
	_, messageID, _ = strings.Cut(afterPrefix, ":")
	return key[:len(key)-len(messageID)], messageID
}

// observe remembers the results of a finished batch, and marks each claim that took a remembered key for new.
func (r *recentRecords) observe(batch []*request, sentAt time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()

	// An operator may have recalled a record while its reply was on the way.
	mayRemember := !r.since.IsZero() && !sentAt.Before(r.since)

	for _, req := range batch {
		written := req.reply.record
		switch {
		case req.err != nil || written == nil:
		case req.reply.code == codeClaimed && written.createdByClaim() != 0:
			known, _ := r.findLocked(req.op.key)
			req.reply.remembered = known != nil && known.knownUntil > req.reply.now
		case req.reply.code != codeApplied:
		case req.op.kind == opClear:
			r.dropLocked(req.op.key)
		case mayRemember && isWorthRemembering(&req.op, written):
			now := req.reply.now
			r.addLocked(req.op.key, written, expiryOf(written, &req.op, now), now+req.op.retention)
		}
	}
}

// isWorthRemembering reports whether an operation has recorded that the work is done, or may be. An operation that only
// writes such a record once more does not count, because that record may have been recalled.
func isWorthRemembering(op *operation, written *record) bool {
	switch op.kind {
	case opSucceed, opFinish:
		return true
	case opWait:
		return written.everUnknown
	case opMarkDead:
		isKeepDead := op.reason == 0
		return written.everUnknown && !isKeepDead
	default:
		return false
	}
}

// addLocked remembers a record in place of the oldest.
func (r *recentRecords) addLocked(key string, rec *record, expires, knownUntil int64) {
	r.dropLocked(key)

	base, messageID := splitKey(key)
	number, hasNumber := r.numberOfLocked(base)
	if !hasNumber || len(messageID) > math.MaxUint16 {
		return
	}
	if r.ring == nil {
		r.ring = newRing(r)
	}

	var buffer [deadSize]byte // the largest of these records
	encoded := appendRecord(buffer[:0], rec)
	size := int64(len(messageID) + len(encoded))

	roomAtEnd := recentBytes - r.written%recentBytes
	if size > roomAtEnd { // an entry's bytes do not wrap around
		r.written += roomAtEnd
	}
	room := r.ring.bytes[r.written%recentBytes:]
	copy(room, messageID)
	copy(room[len(messageID):], encoded)

	entry := recentEntry{
		expires:      expires,
		knownUntil:   knownUntil,
		start:        r.written,
		idLength:     uint16(len(messageID)),
		recordLength: uint16(len(encoded)),
		base:         number,
	}
	r.written += size
	r.latest++

	bucket := r.bucketLocked(key)
	if distance := r.latest - *bucket; distance < maxRecent {
		entry.back = uint16(distance)
	}
	*bucket = r.latest
	r.ring.entries[r.latest%maxRecent] = entry
}

// numberOfLocked returns the number of a base, and false if all numbers are taken.
func (r *recentRecords) numberOfLocked(base string) (uint16, bool) {
	number, known := r.baseNumber[base]
	if known || len(r.bases) > math.MaxUint16 {
		return number, known
	}

	base = strings.Clone(base)
	number = uint16(len(r.bases))
	r.baseNumber[base] = number
	r.bases = append(r.bases, base)
	return number, true
}

func (r *recentRecords) bucketLocked(key string) *int64 {
	return &r.ring.buckets[maphash.String(r.seed, key)%recentBuckets]
}

// atLocked returns the entry at a position, and its ID. The entry is nil if it or its bytes have been overwritten.
func (r *recentRecords) atLocked(position int64) (*recentEntry, []byte) {
	if r.ring == nil || position <= max(0, r.latest-maxRecent) {
		return nil, nil
	}

	entry := &r.ring.entries[position%maxRecent]
	if r.written-entry.start > recentBytes {
		return nil, nil
	}
	return entry, r.ring.bytes[entry.start%recentBytes:][:entry.idLength]
}

// knownAtLocked returns the record at a position, and false if it has been dropped or overwritten.
func (r *recentRecords) knownAtLocked(position int64) (knownRecord, bool) {
	entry, messageID := r.atLocked(position)
	if entry == nil || entry.knownUntil == 0 {
		return knownRecord{}, false
	}

	encoded := r.ring.bytes[entry.start%recentBytes:][entry.idLength:][:entry.recordLength]
	rec, err := parseRecord(string(encoded), entry.expires)

	key := r.bases[entry.base] + string(messageID)
	return knownRecord{key: key, record: rec, position: position, expires: entry.expires, knownUntil: entry.knownUntil}, err == nil
}

// findLocked returns the latest entry of a key and its position, or nil. Its record may be dropped or expired.
func (r *recentRecords) findLocked(key string) (*recentEntry, int64) {
	if r.ring == nil {
		return nil, 0
	}

	base, messageID := splitKey(key)
	position := *r.bucketLocked(key)
	for {
		entry, storedID := r.atLocked(position)
		if entry == nil {
			return nil, 0
		}
		if string(storedID) == messageID && r.bases[entry.base] == base {
			return entry, position
		}
		if entry.back == 0 {
			return nil, 0
		}
		position -= int64(entry.back)
	}
}

// find returns the record of a key, and false if there is none.
func (r *recentRecords) find(key string) (knownRecord, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()

	_, position := r.findLocked(key)
	return r.knownAtLocked(position)
}

// position returns the position of the latest record, or 0.
func (r *recentRecords) position() int64 {
	r.mu.Lock()
	defer r.mu.Unlock()

	return r.latest
}

// between returns the records after one position and up to another, the oldest first.
func (r *recentRecords) between(after, upTo int64) (found []knownRecord) {
	r.mu.Lock()
	defer r.mu.Unlock()

	for position := after + 1; position <= upTo; position++ {
		if known, ok := r.knownAtLocked(position); ok {
			found = append(found, known)
		}
	}
	return found
}

// drop drops the record of a key.
func (r *recentRecords) drop(key string) {
	r.mu.Lock()
	defer r.mu.Unlock()

	r.dropLocked(key)
}

func (r *recentRecords) dropLocked(key string) {
	if entry, _ := r.findLocked(key); entry != nil {
		entry.knownUntil = 0
	}
}

// recall drops the records in a scope: see isInScope. It also ignores those whose replies are on the way.
func (r *recentRecords) recall(scope string) {
	r.mu.Lock()
	defer r.mu.Unlock()

	r.since = time.Now()

	for position := max(1, r.latest-maxRecent+1); position <= r.latest; position++ {
		entry, messageID := r.atLocked(position)
		if entry != nil && isInScope(scope, r.bases[entry.base]+string(messageID)) {
			entry.knownUntil = 0
		}
	}
}
