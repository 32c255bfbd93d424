package delivery

import (
	"errors"
	"net/http"
	"time"

	"rabbitonce/forward"
	"rabbitonce/proxy/backoff"
	"rabbitonce/proxy/internal/request/search"
)

// A gateway can also give up with 400, while the work goes on. A slow rejection is never resent by itself, but its record
// keeps the doubt. So a duplicate or a redrive searches first.

// rejectionSearchWait limits how long the dead letter of a slow rejection waits for other searches.
const rejectionSearchWait = 2 * time.Minute

// isSlowRejection reports whether the work may be committed despite a rejection. Only the service itself declines a
// payment, or finds the content unprocessable.
func (a *Attempt) isSlowRejection(result forward.Result) bool {
	isFromService := result.Status == http.StatusPaymentRequired || result.Status == http.StatusUnprocessableEntity
	return result.Outcome == forward.Reject && !isFromService && a.mayCommitLate(result)
}

// searchAfterSlowRejection decides only whether the dead letter may be corrected: see searchedInVain. An item that is found
// may have been stored and refused, so the dead letter follows whatever the finding.
func (l *lookup) searchAfterSlowRejection() {
	a := l.attempt
	question := Question{Message: a.Message, Record: a.Claim.Record, Requests: a.Claim.Record.Attempts}
	latest := time.Now().Add(rejectionSearchWait)

	for {
		_, err := l.resolve(a.DrainCtx, question)

		postponed, isPostponed := errors.AsType[search.Postponed](err)
		if !isPostponed || postponed.Delay > time.Until(latest) {
			return
		}
		if err := backoff.Sleep(a.DrainCtx, postponed.Delay); err != nil {
			return
		}
	}
}
