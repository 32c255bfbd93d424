package outage

import (
	"context"
	"errors"
	"time"

	"rabbitonce/forward"
	"rabbitonce/proxy/internal/batchcodec"
	"rabbitonce/proxy/internal/proxyprobe"
	"rabbitonce/proxy/pipeline/internal/delivery"
	"rabbitonce/proxy/status"
)

// unlistedShownFor is how long the status page shows an unlisted 2xx.
const unlistedShownFor = 15 * time.Minute

// isUnlisted2xx reports whether an answer is a complete 2xx that confirms nothing: FORWARD_STATUS_DONE lacks its status, or it lacks
// the list of a batch. Login and maintenance pages answer like that.
func isUnlisted2xx(res forward.Result) bool {
	if res.Outcome != forward.Unknown || res.Status/100 != 2 {
		return false
	}
	return res.Err == nil || errors.Is(res.Err, batchcodec.ErrNotListed)
}

// explainUnlisted asks the health path whether the answer is the handler's.
func (w *Watch) explainUnlisted(ctx context.Context, res forward.Result) delivery.Cause {
	w.unlistedTotal.Inc()

	if w.probe.UsesHealthPath() && w.IsDown(ctx) {
		return delivery.CauseStranger
	}

	if len(w.cfg.StatusDone) > 0 && !w.cfg.Batches() { // a missing list has its own remedy
		w.noteUnlisted(res)
	}
	return delivery.CauseRequest
}

func (w *Watch) noteUnlisted(res forward.Result) {
	now := time.Now().UTC()
	latest := &status.Unlisted{
		Status:      res.Status,
		ContentType: proxyprobe.MediaType(res.ContentType),
		Done:        w.cfg.StatusDone.String(),
		Since:       now,
		Last:        now,
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	if earlier := w.recentUnlistedLocked(); earlier != nil {
		latest.Since = earlier.Since
	}
	w.unlisted = latest
}

func (w *Watch) recentUnlistedLocked() *status.Unlisted {
	if w.unlisted == nil || time.Since(w.unlisted.Last) > unlistedShownFor {
		return nil
	}
	return w.unlisted
}

// AddStatus adds the latest unlisted 2xx that no outage explains. An outage is the state of the service's gate.
func (w *Watch) AddStatus(s *status.Queue) {
	w.mu.Lock()
	defer w.mu.Unlock()
	s.Unlisted = w.recentUnlistedLocked()
}
