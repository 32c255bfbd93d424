package dedup

import (
	"cmp"
	"context"
	"fmt"

	"rabbitonce/dedup/claimtable"
	"rabbitonce/dedup/id"
)

// markerKeys returns a single key, because a database has a single primary.
func (b *sqlBackend) markerKeys(_ context.Context, prefix string) ([]string, error) {
	return []string{id.MarkerKey(prefix, 0)}, nil
}

// renewMarkers renews the marker of each prefix. It continues after an error, and returns the first error.
func (b *sqlBackend) renewMarkers(ctx context.Context, prefixes []string) (Marker, error) {
	b.markers.mu.Lock()
	defer b.markers.mu.Unlock()

	var marker Marker
	var errs []error
	for _, prefix := range prefixes {
		key := id.MarkerKey(prefix, 0) // only a Redis cluster has further markers
		err := b.markers.renewLocked(key, func(lastSeen markerValue) (string, error) {
			return b.writeMarker(ctx, key, lastSeen)
		})
		errs = append(errs, err)
		marker.merge(b.markers.seen[key]) // after an error, the value of the last renewal
	}

	return marker, firstError(errs)
}

// writeMarker atomically replaces a marker's row by its next value, and returns the text that it stored.
func (b *sqlBackend) writeMarker(ctx context.Context, key string, lastSeen markerValue) (text string, err error) {
	renew := func(found claimtable.Value, now int64) claimtable.Value {
		text = nextMarkerText(parseMarkerValue(found.Text), lastSeen, now)
		return claimtable.Value{Text: text, Expires: now + markerLifetime.Milliseconds()}
	}

	steps := []claimtable.Step{{Key: key, Apply: renew}}
	b.table.Run(ctx, steps)

	return text, steps[0].Err
}

// nextMarkerText returns the text that renews the marker found in the table. It raises the counter, and notes a loss
// if the table no longer has what this process last saw. scripts/marker.lua does the same for Redis, and also notes
// evictions, which a database does not have.
func nextMarkerText(found, lastSeen markerValue, now int64) string {
	var lossCause string
	switch {
	case lastSeen.created > 0 && found.created != lastSeen.created: // the marker we saw is gone, or was created anew
		lossCause = "emptied"
	case found.count < lastSeen.count:
		lossCause = "rolled-back"
	}

	next := markerValue{
		created: cmp.Or(found.created, now),
		count:   found.count + 1,
		lost:    found.lost,
		cause:   cmp.Or(found.cause, "none"),
	}

	notedByOtherReplica := found.lost > lastSeen.lost
	if lossCause != "" && !notedByOtherReplica {
		next.lost = max(now, lastSeen.lost+1) // always later than the previous loss
		next.cause = lossCause
	}

	return fmt.Sprintf("%d %d %d %s", next.created, next.count, next.lost, next.cause)
}
