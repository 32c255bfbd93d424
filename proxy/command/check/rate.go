package check

import (
	"context"
	"errors"
	"net/http"
	"time"

	"rabbitonce/forward"
	"rabbitonce/proxy/flow/pace"
	"rabbitonce/proxy/pipeline/resolve/search"
)

// maxTurns covers the requests to one service, with a login, a search and the dry request.
const maxTurns = 20

const rateLimitRemedy = "A rate limit can be the cause too, such as nginx's limit_req: " +
	"set FORWARD_RATE below that limit, and count check as one more replica"

// timeForTurns returns how long the requests to one service may wait for FORWARD_RATE.
func timeForTurns(rate float64) time.Duration {
	if rate <= 0 {
		return 0
	}

	secondsPerTurn := min(1/rate, pace.MaxWait.Seconds())
	return time.Duration(maxTurns * secondsPerTurn * float64(time.Second))
}

// awaitDryTurn waits until the dry request may be sent. It reports whether --timeout still allows that.
func awaitDryTurn(ctx context.Context, client *forward.Client, pacer *pace.Pacer) (isInTime bool) {
	if client.NeedsLogin() {
		client.LogIn(ctx)
	}

	pacer.Await(ctx)
	return !isTimedOut(ctx)
}

// orRateLimit extends the remedy for a status that a rate limit may have sent.
func orRateLimit(remedy string, status int) string {
	if status == http.StatusServiceUnavailable || status == http.StatusTooManyRequests {
		return remedy + ". " + rateLimitRemedy
	}
	return remedy
}

// searchStatusError is the error of a search that was answered with the wrong status.
type searchStatusError interface {
	error
	SearchStatus() int
}

// searchRemedy returns the advice for a search that has failed with err.
func searchRemedy(serviceSearch *search.Search, err error) string {
	if answered, ok := errors.AsType[searchStatusError](err); ok {
		return orRateLimit(serviceSearch.Remedy(err), answered.SearchStatus())
	}
	return serviceSearch.Remedy(err)
}
