package story

import (
	"net/http"
	"slices"
	"strconv"
	"time"

	"rabbitonce/proxy/test/kit/world"
)

// QuickRejection rejects a message after 5 ms.
var QuickRejection = world.Reply{Status: http.StatusUnprocessableEntity, Delay: 5 * time.Millisecond}

// SignInPage is a 200 that does not come from the service.
var SignInPage = world.Reply{Header: http.Header{"Content-Type": {"text/html; charset=utf-8"}}, Body: "<html><title>Sign in</title></html>"}

// RepliesWith returns a script of these statuses.
func RepliesWith(statuses ...int) (replies []world.Reply) {
	for _, status := range statuses {
		replies = append(replies, world.Reply{Status: status})
	}
	return replies
}

// RetryAfter returns an answer with the header Retry-After.
func RetryAfter(status int, value string) world.Reply {
	return world.Reply{Status: status, Header: http.Header{"Retry-After": {value}}}
}

// DeferredBy returns a 503 that asks for a wait.
func DeferredBy(seconds int) world.Reply {
	return RetryAfter(http.StatusServiceUnavailable, strconv.Itoa(seconds))
}

// LimitedFor returns a 429 that asks for a wait.
func LimitedFor(seconds string) world.Reply {
	return world.Reply{Status: http.StatusTooManyRequests, Header: http.Header{"Retry-After": {seconds}}}
}

// SeeOther returns a 303, with which a form reports its success.
func SeeOther(location string) world.Reply {
	return world.Reply{Status: http.StatusSeeOther, Header: http.Header{"Location": {location}}}
}

// ServeWithOneWorker lets requests wait in line. Each is worked on, even if its caller has left.
func ServeWithOneWorker(w *world.World, work time.Duration) {
	freeAt := make(chan time.Duration, 1)
	freeAt <- 0

	w.Handle(func(world.Request) world.Reply {
		end := max(<-freeAt, w.Elapsed()) + work
		freeAt <- end
		return world.Reply{Delay: end - w.Elapsed()}
	})
}

// CountSuccesses counts the POSTs that were answered 200.
func CountSuccesses(w *world.World) (successes int) {
	for _, request := range w.Requests() {
		if request.Status == http.StatusOK {
			successes++
		}
	}
	return successes
}

// WantKeys wants the Idempotency-Key of every POST, in any order.
func WantKeys(w *world.World, want ...string) {
	var got []string
	for _, r := range w.Requests() {
		got = append(got, r.ID)
	}
	w.Want("keys", slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want)))
}
