package dedup

import (
	"context"
	"fmt"
	"sync"
	"time"

	"rabbitonce/dedup/id"
)

// markerLifetime is how long a marker key lives after its last renewal. It is the same for all deployments, because
// deployments with the same prefix share their markers.
const markerLifetime = 7 * 24 * time.Hour

// Marker says since when the store has kept its records, and whether it has lost any. Times are by the store's clock.
//
// Each primary has a marker key with a counter, which every replica raises and remembers. A replica that finds the key
// gone or the counter lower writes the loss into the key, where other and later processes read it. With Redis, a claim
// also depends on the check-in that follows each renewal: see dataloss_restore.go.
//
// A constant key would not do in place of the counter: a snapshot restores that key, but not the records written after the
// snapshot. docs/5-reference/stores.md has the limits. Beyond those, a failover that loses less than the last 5 seconds
// can raise no alarm, although its records are written again. And on a shared Redis, the evicted keys may be another
// program's.
type Marker struct {
	Since time.Time // when the youngest key was created; zero if there is none
	Lost  time.Time // when the latest loss was noticed; zero if none was
	Cause string    // of that loss: emptied, rolled-back or evicted

	Restored int // Mark only: how many lost records this process has written again since it started
}

// Mark renews the markers of these values of DEDUP_PREFIX, and notices whether the store has lost records since the
// last call. The result is valid despite an error, because other primaries may have answered. The memory store has no
// markers.
//
// With Redis, a process that calls Mark every few seconds also remembers its claims, and its last 10,000 successes and unknown
// outcomes. It writes them again if Redis has lost them, and its claims then wait up to 10 seconds for other processes to do the
// same. Such a process must always pass the same prefixes, and end with [Store.StopRestoring].
func (s *Store) Mark(ctx context.Context, prefixes ...string) (Marker, error) {
	if s.restorer != nil {
		marker, err := s.restorer.mark(ctx, prefixes)
		return marker, wrap("renew marker", err)
	}

	backend, hasMarkers := s.backend.(markerBackend)
	if !hasMarkers {
		return Marker{}, nil
	}

	marker, err := backend.renewMarkers(ctx, prefixes)
	return marker, wrap("renew marker", err)
}

// ReadMarker returns what the markers of a prefix say. It changes nothing. After an error it still reads the other
// markers, and returns the first error with their result.
func (s *Store) ReadMarker(ctx context.Context, prefix string) (marker Marker, err error) {
	backend, hasMarkers := s.backend.(markerBackend)
	if !hasMarkers {
		return Marker{}, nil
	}

	keys, err := backend.markerKeys(ctx, prefix)
	errs := []error{err}

	for _, key := range keys {
		raw, err := s.backend.read(ctx, key)
		errs = append(errs, err)
		marker.merge(parseMarkerValue(raw.value))
	}

	return marker, wrap("read marker", firstError(errs))
}

// Renewal says when a marker was last renewed, which a running replica does every few seconds.
type Renewal struct {
	At  time.Time // by the store's clock; zero if there is no marker
	Age time.Duration
}

// LastRenewal returns the latest renewal among the markers of the prefixes. It changes nothing. A Redis user without
// +pttl finds none.
func (s *Store) LastRenewal(ctx context.Context, prefixes ...string) (latest Renewal, err error) {
	for _, prefix := range prefixes {
		raw, err := s.backend.read(ctx, id.MarkerKey(prefix, 0)) // a cluster's further markers are renewed with the first
		if err != nil {
			return Renewal{}, wrap("read marker", err)
		}

		age := markerLifetime - raw.ttl
		renewedAt := time.UnixMilli(raw.now).Add(-age)
		if raw.ttl > 0 && renewedAt.After(latest.At) {
			latest = Renewal{At: renewedAt, Age: age}
		}
	}
	return latest, nil
}

// merge adds the value of one marker key. The result has the latest creation and the latest loss of all keys.
func (m *Marker) merge(value markerValue) {
	created := time.UnixMilli(value.created)
	if value.created > 0 && created.After(m.Since) {
		m.Since = created
	}

	lost := time.UnixMilli(value.lost)
	if value.lost > 0 && lost.After(m.Lost) {
		m.Lost = lost
		m.Cause = value.cause
	}
}

// markerValue is the value of one marker key, as scripts/marker.lua describes it. The zero value stands for no key.
type markerValue struct {
	created int64  // when the key was created, in Unix milliseconds
	count   int64  // raised by every renewal
	lost    int64  // when the latest loss was noticed, in Unix milliseconds; 0 if none was
	cause   string // of that loss

	expires time.Time // not stored: the earliest time, by our clock, at which the key can expire
}

// parseMarkerValue decodes the text of a marker key. It returns the zero value for an empty or invalid text.
func parseMarkerValue(text string) markerValue {
	var value markerValue
	if _, err := fmt.Sscan(text, &value.created, &value.count, &value.lost, &value.cause); err != nil {
		return markerValue{}
	}
	return value
}

// markerHistory is what a process remembers between calls of Mark.
type markerHistory struct {
	mu   sync.Mutex
	seen map[string]markerValue // the value that this process last wrote, by key
}

// renewLocked renews one marker key by calling write, and remembers the new value.
// write must compare lastSeen with the store's value to detect a loss, and return the text that it stored.
func (h *markerHistory) renewLocked(key string, write func(lastSeen markerValue) (text string, err error)) error {
	sentAt := time.Now()
	lastSeen := h.seen[key]
	if sentAt.After(lastSeen.expires) {
		lastSeen = markerValue{} // the key may have expired, which is no loss
	}

	text, err := write(lastSeen)
	if err != nil {
		return err
	}

	written := parseMarkerValue(text)
	written.expires = sentAt.Add(markerLifetime)
	h.seen[key] = written
	return nil
}

// HasMarkers reports whether replicas keep a [Marker] in this kind of store. Only then does a missing one mean anything.
func (s *Store) HasMarkers() bool {
	_, hasMarkers := s.backend.(markerBackend)
	return hasMarkers
}
