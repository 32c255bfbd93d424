package deadletters

import (
	"context"
	"errors"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/broker/republish"
	"rabbitonce/proxy/deadletters/letter"
)

// lastLoss returns until when the store may have lost records. It is zero for a store that keeps no markers.
func (r recordStore) lastLoss(ctx context.Context, timeout time.Duration) (letter.StoreLoss, error) {
	if errors.Is(r.err, errMemoryStore) {
		return letter.StoreLoss{}, nil
	}
	if r.err != nil || !r.store.HasMarkers() {
		return letter.StoreLoss{}, r.err
	}

	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	marker, err := r.store.ReadMarker(ctx, r.queue.Dedup.Prefix)
	if err != nil {
		return letter.StoreLoss{}, err
	}
	return lossOf(marker, time.Now()), nil
}

// precedesLoss reports whether the replicas' store has lost records since a dead letter was written. A store without a
// marker may be the wrong one.
func (r recordStore) precedesLoss(ctx context.Context, dead republish.DeadLetter) bool {
	if r.loss.At.IsZero() {
		*r.loss, _ = r.lastLoss(ctx, storeTimeout) //nolint:errcheck // without a known loss, a missing record is refused
	}
	return r.loss.Cause != letter.LossNoMarker && dead.DeadAt.Before(r.loss.At)
}

// lossOf interprets a marker. Only a running replica notices a loss: after any other, the marker is new or missing.
func lossOf(marker dedup.Marker, now time.Time) letter.StoreLoss {
	switch {
	case marker.Since.IsZero():
		return letter.StoreLoss{At: now, Cause: letter.LossNoMarker}
	case marker.Since.After(marker.Lost):
		return letter.StoreLoss{At: marker.Since, Cause: letter.LossNewMarker}
	default:
		return letter.StoreLoss{At: marker.Lost, Cause: marker.Cause}
	}
}
