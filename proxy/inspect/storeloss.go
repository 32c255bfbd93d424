package inspect

import (
	"context"
	"fmt"
	"time"

	"rabbitonce/dedup"
)

// marker returns what the store knows about its own losses. A record is shown without it, so an error is not reported.
func (q *Query) marker(ctx context.Context) dedup.Marker {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	marker, _ := q.Store.ReadMarker(ctx, q.Queue.Dedup.Prefix)
	return marker
}

// lossText describes a loss of records that would not have expired yet. It is empty if there was none.
func lossText(m dedup.Marker, retention time.Duration) string {
	if time.Since(m.Lost) >= retention {
		return ""
	}
	return fmt.Sprintf("the store lost records (%s), which was noticed at %s", m.Cause, m.Lost.UTC().Format(time.RFC3339))
}

// lossReason is a further line for explainNoRecord, or empty.
func lossReason(m dedup.Marker, retention time.Duration) string {
	if text := lossText(m, retention); text != "" {
		return "\n  - It may have been processed, but " + text + "."
	}
	if time.Since(m.Since) >= retention {
		return ""
	}
	return "\n  - The store is known to have kept its records only since " + m.Since.UTC().Format(time.RFC3339) +
		". That is normal after the first start or an upgrade. Otherwise it lost them while no replica was running."
}
