package dedup

import (
	"cmp"
	"context"
	_ "embed"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"rabbitonce/dedup/id"
)

//go:embed scripts/marker.lua
var markerSource string

const (
	// markerLifetime is the same for all deployments, because those with one prefix share their markers.
	markerLifetime = 7 * 24 * time.Hour
	// markerCandidates is how many keys are tried to find one on each primary of a cluster.
	markerCandidates = 512
)

// Marker is what the store's marker keys tell about its records. Times are by the store's clock.
//
// Each primary has a key with a counter, which every replica raises and remembers. A replica that finds the key gone or the counter
// lower writes the loss into the key, where other and later processes read it. Claims never depend on a marker.
//
// A loss stops no work, because waiting would not bring the records back. A constant key would not do in place of the counter: a
// snapshot restores that key, but not the records written after the snapshot. docs/stores.md has the limits.
type Marker struct {
	Since time.Time // when the youngest key was created; zero if there is none
	Lost  time.Time // when the latest loss was noticed; zero if none was
	Cause string    // of that loss: emptied, rolled-back or evicted
}

// marking is a backend that has markers.
type marking interface {
	mark(ctx context.Context, prefixes []string) (Marker, error)
	markerKeys(ctx context.Context, prefix string) ([]string, error)
}

// Mark renews the markers of these values of DEDUP_PREFIX, and notices whether the store has lost records since the last call.
// The result is valid despite an error, because other primaries may have answered. The memory store has no markers.
func (s *Store) Mark(ctx context.Context, prefixes ...string) (Marker, error) {
	b, ok := s.backend.(marking)
	if !ok {
		return Marker{}, nil
	}
	marker, err := b.mark(ctx, prefixes)
	return marker, wrap("renew marker", err)
}

// ReadMarker returns what the markers of a prefix say. It changes nothing.
func (s *Store) ReadMarker(ctx context.Context, prefix string) (marker Marker, err error) {
	b, ok := s.backend.(marking)
	if !ok {
		return marker, nil
	}
	keys, err := b.markerKeys(ctx, prefix)
	for _, key := range keys {
		raw, readErr := s.backend.read(ctx, key)
		parseMark(raw.value).addTo(&marker)
		err = cmp.Or(err, readErr)
	}
	return marker, wrap("read marker", err)
}

// markers is what a process remembers between calls of Mark.
type markers struct {
	mu         sync.Mutex
	seen       map[string]mark  // by key
	evictions  map[string]int64 // evicted_keys, by the server's address
	infoDenied bool             // asking again would only fill the server's ACL LOG
}

// mark is the value of one key, as scripts/marker.lua describes it.
type mark struct {
	created, count, lost int64
	cause                string
	expires              time.Time // at the earliest, by our clock
}

func parseMark(value string) (m mark) {
	if _, err := fmt.Sscan(value, &m.created, &m.count, &m.lost, &m.cause); err != nil {
		return mark{}
	}
	return m
}

func (m mark) addTo(all *Marker) {
	if created := time.UnixMilli(m.created); m.created > 0 && created.After(all.Since) {
		all.Since = created
	}
	if lost := time.UnixMilli(m.lost); m.lost > 0 && lost.After(all.Lost) {
		all.Lost, all.Cause = lost, m.cause
	}
}

func (b *redisBackend) mark(ctx context.Context, prefixes []string) (marker Marker, err error) {
	b.markers.mu.Lock()
	defer b.markers.mu.Unlock()
	keys := slices.Collect(maps.Keys(b.markers.seen)) // their slots may have moved to a primary that has another marker
	for _, prefix := range prefixes {
		more, keysErr := b.markerKeys(ctx, prefix)
		keys, err = append(keys, more...), cmp.Or(err, keysErr)
	}
	slices.Sort(keys)
	evicted := b.evictedLocked(ctx)
	for _, key := range slices.Compact(keys) {
		err = cmp.Or(err, b.markers.renewLocked(key, func(seen mark) (string, error) {
			return b.client.Eval(ctx, markerSource, []string{key}, markerLifetime.Milliseconds(), seen.created, seen.count, seen.lost, evicted).Text()
		}))
		b.markers.seen[key].addTo(&marker)
	}
	return marker, explain(err)
}

// renewLocked gives renew what was last seen in a key, and remembers the value that it wrote.
func (m *markers) renewLocked(key string, renew func(seen mark) (value string, err error)) error {
	seen, sent := m.seen[key], time.Now()
	if sent.After(seen.expires) {
		seen = mark{}
	}
	value, err := renew(seen)
	if err == nil {
		seen = parseMark(value)
		seen.expires = sent.Add(markerLifetime)
		m.seen[key] = seen
	}
	return err
}

// markerKeys returns one key for each primary. All processes that see the same cluster choose the same keys.
func (b *redisBackend) markerKeys(ctx context.Context, prefix string) ([]string, error) {
	if b.cluster == nil {
		return []string{id.MarkerKey(prefix, 0)}, nil
	}
	var keys []string
	marked := map[*redis.Client]bool{}
	for n := range markerCandidates {
		key := id.MarkerKey(prefix, n)
		primary, err := b.cluster.MasterForKey(ctx, key)
		if err != nil {
			return keys, err
		}
		if !marked[primary] {
			keys, marked[primary] = append(keys, key), true
		}
	}
	return keys, nil
}

// evictedLocked reports whether a primary has evicted keys since the last call. A marker cannot show that: it is in constant use,
// so most policies evict it last. Without the optional +info, the result is false.
func (b *redisBackend) evictedLocked(ctx context.Context) (evicted bool) {
	if b.markers.infoDenied {
		return false
	}
	var mu sync.Mutex
	_ = b.forEachPrimary(ctx, func(ctx context.Context, node *redis.Client) error {
		info, err := node.Info(ctx, "stats").Result()
		mu.Lock()
		defer mu.Unlock()
		if err != nil {
			b.markers.infoDenied = b.markers.infoDenied || strings.Contains(err.Error(), "NOPERM")
			return nil
		}
		count, _ := strconv.ParseInt(infoFields(info)["evicted_keys"], 10, 64)
		before, known := b.markers.evictions[node.Options().Addr]
		b.markers.evictions[node.Options().Addr] = count
		evicted = evicted || known && count > before
		return nil
	})
	return evicted
}
