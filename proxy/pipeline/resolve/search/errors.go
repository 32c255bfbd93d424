package search

import (
	"cmp"
	"errors"
	"fmt"

	"rabbitonce/forward"
)

// The faults of a search, apart from a *forward.SearchError.
var (
	ErrEchoes        = errors.New("the search echoes the query, so it finds a made-up message")
	ErrIgnoresFilter = errors.New("the search ignores its filter: it lists a real message for a made-up one")
	ErrBlind         = errors.New("the search does not find a message that has succeeded")
	ErrRateLimited   = errors.New("the service's rate limit keeps refusing the search")
	ErrNoWitness     = errors.New("no success has tested the search yet")
	ErrFoundBefore   = fmt.Errorf("%w: it finds messages before they are sent", ErrNoWitness)
	errLookRefused   = fmt.Errorf("%w: %w", ErrNoWitness, ErrRateLimited)
)

// ErrUnsearchable is wrapped by the error for a message about which no answer could say anything.
var ErrUnsearchable = errors.New("the message cannot be searched for")

// Remedy says what to do about an error of this package.
func Remedy(err error) string {
	switch {
	case errors.Is(err, ErrEchoes):
		return "add text to FORWARD_LOOKUP_TEXT that only a result has, or set FORWARD_LOOKUP_URL to an API or export"
	case errors.Is(err, ErrIgnoresFilter):
		return "correct the name of the search parameter in FORWARD_LOOKUP_URL or FORWARD_LOOKUP_BODY"
	case errors.Is(err, ErrBlind):
		return "check the login, and that FORWARD_LOOKUP_URL reads the database, lists items in every state " +
			"except those that mean failure, and shows FORWARD_LOOKUP_TEXT. " +
			"If a restore or a deletion in the service has removed that work, this ends with the next success"
	case errors.Is(err, ErrFoundBefore):
		return "search for what only the message's work leaves, such as {mark}"
	case errors.Is(err, ErrRateLimited):
		return "set FORWARD_RATE below the service's limit for searches, divided by the number of replicas, or raise that limit"
	case errors.Is(err, ErrNoWitness):
		return "this ends when a new message succeeds"
	case errors.Is(err, ErrUnsearchable):
		return "use only {mark} in FORWARD_LOOKUP_URL and FORWARD_LOOKUP_TEXT"
	default:
		return cmp.Or(forward.FastCGIHint(err), "check the service, the login and FORWARD_LOOKUP_URL, which must bypass any cache")
	}
}

// endsSearch reports whether further requests are pointless after err, because the search does not answer or must wait.
func endsSearch(err error) bool {
	return findingOf(err) != forward.NotKnown || isPostponed(err) || errors.Is(err, ErrRateLimited)
}

// findingOf returns the inconclusive finding that goes with an error.
func findingOf(err error) forward.Finding {
	if failed, ok := errors.AsType[*forward.SearchError](err); ok {
		return failed.Finding
	}
	return forward.NotKnown
}
