package inspect

import (
	"context"
	"fmt"
	"time"

	"rabbitonce/dedup"
)

// readLossMarker returns what the store knows about its own losses of data. It ignores an error, because a record can
// be shown without the marker.
func (q *Query) readLossMarker(ctx context.Context) dedup.Marker {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()

	marker, _ := q.Store.ReadMarker(ctx, q.Queue.Dedup.Prefix)
	return marker
}

// lossText describes the store's last loss of records. It returns "" if there was none, or if the lost records would
// have expired by now.
func lossText(marker dedup.Marker, retention time.Duration) string {
	if time.Since(marker.Lost) >= retention {
		return ""
	}

	noticedAt := marker.Lost.UTC().Format(time.RFC3339)
	return fmt.Sprintf("the store lost records (%s), which was noticed at %s", marker.Cause, noticedAt)
}

// lossReason returns a line to follow explainNoRecord if the store may have lost the record, or "".
func lossReason(marker dedup.Marker, retention time.Duration) string {
	if text := lossText(marker, retention); text != "" {
		return "\nIt may have been processed, but " + text + "."
	}

	// The store has lost nothing since marker.Since. If that is longer ago than the retention, any record that it
	// lost earlier would have expired by now.
	keptAllRecords := time.Since(marker.Since) >= retention
	if keptAllRecords {
		return ""
	}

	return "\nThe store's records begin at " + marker.Since.UTC().Format(time.RFC3339) + ", after a first start or a loss."
}
