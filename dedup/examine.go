package dedup

import (
	"context"
	"crypto/rand"
	"time"
)

// Server describes one server. For a database, only the address, the times, the product and the version are set.
type Server struct {
	Address   string
	RoundTrip time.Duration // the fastest of several
	Ahead     time.Duration // its clock minus ours, accurate to about half a round trip

	Told         bool   // Redis only: INFO succeeded and filled in the fields below
	Product      string // such as Redis or Valkey; SQL sets Product and Version while Told is false
	Version      string
	RunID        string
	Uptime       time.Duration
	Role         string // master, slave, or KeyDB's active-replica
	Replicas     int    // connected replicas
	Eviction     string // maxmemory-policy; empty if unknown
	UsedMemory   int64  // bytes that count towards MaxMemory
	MaxMemory    int64  // bytes; 0 means no limit
	AppendOnly   bool   // the append-only file is enabled
	SavingFailed bool   // the last write to disk failed

	AppendFsync string // appendfsync; empty if unknown, or without an append-only file

	Unlimited bool // maxmemory is known to be 0
	Volatile  bool // the append-only file is known to be off, and no provider's log replaces it
	Managed   bool // the command CONFIG does not exist, as on a managed service or a hardened server
}

// mayForget reports whether a Redis server has no append-only file, or tells nothing of it.
func (s Server) mayForget() bool { return s.Volatile || !s.Told && !s.AppendOnly }

// Ping checks that the store is reachable.
func (s *Store) Ping(ctx context.Context) error { return wrap("ping store", s.backend.ping(ctx)) }

// Probe checks that the store accepts writes: it claims and releases the key, and waits for DEDUP_WAIT_REPLICAS. Unlike
// Ping, it detects a replica, full memory and missing permissions. Give each process its own key under the prefix of
// its queues.
func (s *Store) Probe(ctx context.Context, key string) error {
	if s.isSQL() {
		// A probe that fails for lack of a standby still leaves its claim on the primary. A second probe of that key
		// would find it busy, write nothing, and so pass. A random suffix makes every probe write.
		key += ":" + rand.Text()
	}

	ttl := time.Minute.Milliseconds() // of the record that an interrupted probe leaves behind
	token := NewToken()

	result, err := s.do(ctx, operation{
		kind:      opClaim,
		key:       key,
		token:     token,
		lease:     ttl,
		deadline:  ttl,
		retention: ttl,
	})
	if err != nil {
		return wrap("probe store", err)
	}
	if result.code != codeClaimed {
		return nil // there is no claim to release
	}

	_, err = s.settle(ctx, operation{
		kind:            opRelease,
		key:             key,
		token:           token,
		retention:       ttl,
		waitForReplicas: true,
	})
	return wrap("probe store", err)
}

// ProbeOptions checks that Redis knows the newest option that the protocol uses, which [Store.Probe] does not need. A
// version number cannot show that, because compatible servers report any. It writes nothing. Give it the key of Probe.
func (s *Store) ProbeOptions(ctx context.Context, key string) error {
	backend, isRedis := s.backend.(*redisBackend)
	if !isRedis {
		return nil
	}
	return wrap("probe store", backend.probeKeepTTL(ctx, key+":absent"))
}

// Warnings describes the risks in the store's setup. It skips checks that the user has no permission for. After an
// error, the list may be incomplete.
func (s *Store) Warnings(ctx context.Context) ([]string, error) { return s.backend.warnings(ctx) }

// Examine describes each primary; the memory store has none.
// A Redis user needs the permission +time, and +info for everything but the times.
func (s *Store) Examine(ctx context.Context) ([]Server, error) {
	servers, err := s.backend.examine(ctx)
	return servers, wrap("examine store", err)
}
