package outage

import (
	"context"
	"time"

	"rabbitonce/forward"
	"rabbitonce/forward/proxyprobe"
	"rabbitonce/proxy/pipeline/delivery"
	"rabbitonce/proxy/status"
	"rabbitonce/proxy/status/hint"
)

// unlistedShownFor is how long the status page shows an unlisted 2xx that no success follows.
const unlistedShownFor = 15 * time.Minute

// confirmsNothing reports whether an answer is a 2xx whose status FORWARD_STATUS_DONE lacks, or that lacks a batch's
// list of outcomes, or a success that lacks FORWARD_DONE_TEXT or looks like an error. Login and maintenance pages answer
// like that.
func confirmsNothing(result forward.Result) bool {
	lacksList := result.Status/100 == 2 && result.Why == forward.WhyNotListed
	return result.Why == forward.WhyUnlisted2xx || lacksList || lacksProof(result)
}

// lacksProof reports whether the status of an answer means success, but the rest of it does not.
func lacksProof(result forward.Result) bool {
	return result.Why == forward.WhyNoDoneText || result.Why.IsFalseSuccess()
}

// explainUnlisted returns the cause of a 2xx that confirms nothing. If the health path fails, something other than the
// service has answered. Otherwise the status page shows the answer, because FORWARD_STATUS_DONE may be incomplete.
func (w *Watch) explainUnlisted(ctx context.Context, result forward.Result) delivery.Cause {
	w.UnlistedTotal.Add(1)

	if w.Probe.UsesHealthPath() && w.IsDown(ctx) {
		return delivery.CauseOtherPage
	}

	if w.Cfg.IsDoubtfulRejection(result) { // the settings expect this answer, and its dead letter shows it
		return delivery.CauseRequest
	}

	lacksStatus := len(w.Cfg.StatusDone) > 0 && !w.Cfg.Batches() // a batch without a list gets other advice
	if lacksStatus || lacksProof(result) {
		w.noteUnlisted(result)
	}
	return delivery.CauseRequest
}

// noteUnlisted remembers the latest unlisted 2xx for the status page, with the time at which such answers began.
func (w *Watch) noteUnlisted(result forward.Result) {
	now := time.Now().UTC()
	latest := &status.Unlisted{
		Status:      result.Status,
		ContentType: proxyprobe.MediaType(result.ContentType),
		Done:        w.Cfg.StatusDone.String(),
		Since:       now,
		Last:        now,
		LacksText:   result.Why == forward.WhyNoDoneText,
	}
	if result.Why.IsFalseSuccess() {
		latest.Problem = result.Err.Error()
	}

	w.mu.Lock()
	defer w.mu.Unlock()

	setup := hint.NewSetup(w.Cfg, "")
	setup.HasWorked = !w.lastSuccess.IsZero()
	latest.Remedy = setup.ForUnconfirmed(result)

	if earlier := w.lastingUnlistedLocked(); earlier != nil {
		latest.Since = earlier.Since
	}
	w.unlisted = latest
}

// lastingUnlistedLocked returns the latest unlisted 2xx, or nil if a success has followed it, or it is too old.
func (w *Watch) lastingUnlistedLocked() *status.Unlisted {
	if w.unlisted == nil || w.lastSuccess.After(w.unlisted.Last) || time.Since(w.unlisted.Last) > unlistedShownFor {
		return nil
	}
	return w.unlisted
}

// AddStatus adds the latest unlisted 2xx that no outage explains. Outages appear as the state of the service's gate.
func (w *Watch) AddStatus(s *status.Queue) {
	w.mu.Lock()
	defer w.mu.Unlock()

	s.Unlisted = w.lastingUnlistedLocked()
}
