package batchcodec

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"time"

	"rabbitonce/forward"
)

// Each is the Result.Err of a message, or is wrapped by it.
var (
	// ErrNotListed comes with Unknown, after an answer that would mean done without batches.
	ErrNotListed = errors.New("the answer lists no outcome for the message")
	// ErrHalfway comes with Unknown, after a status that fails, rejects or defers.
	ErrHalfway = errors.New("the batch failed without saying which messages were done")
	// ErrRefused comes with Defer: nothing was done, and the message should be sent again at once, alone.
	ErrRefused = errors.New("the service refused the whole batch")

	errContradiction = fmt.Errorf("%w, but contradicts itself", ErrNotListed)
	errSharedKey     = fmt.Errorf("%w: another message of the batch has the same key", ErrNotListed)
)

// Remedy says what to do about ErrNotListed.
const Remedy = `with FORWARD_BATCH, the service gets a JSON list, and must answer [{"key":"...","outcome":"done"}] ` +
	"with each key and nothing else in the body, not even a warning of PHP's display_errors. " +
	"If a login or maintenance page answers, set FORWARD_HEALTH_PATH and FORWARD_HEALTH_STATUS. " +
	"If the handler expects single messages, unset FORWARD_BATCH"

// OrUnset precedes the remedy for a failure of a service that has not listed a success yet.
const OrUnset = "if the service expects single messages, unset FORWARD_BATCH. Otherwise: "

// maxExcerpt is that of package forward.
const maxExcerpt = 1 << 10

func excerpt(text []byte) []byte { return bytes.Clone(text[:min(len(text), maxExcerpt)]) }

// split returns the result of each message. whole has all of the answer's body.
func split(whole forward.Result, messages []*forward.Request) []forward.Result {
	body, shared := whole.Excerpt, withoutList(whole, len(messages))
	each := make([]forward.Result, len(messages))
	for i := range each {
		each[i] = shared
	}
	if whole.Outcome != forward.Done && (shared.Outcome == forward.Unknown || shared.Outcome == forward.Unreachable) {
		return each
	}
	listed, err := readList(body)
	sent := make(map[string]int, len(messages))
	for i, m := range messages {
		key := forward.SentKey(m.IdempotencyKey)
		res, l := &each[i], listed.find(key)
		switch {
		case whole.Outcome != forward.Done: // the status or Delivery-Action says that nothing was done
			if l.done {
				res.Outcome, res.RetryAfter, res.Err = forward.Unknown, 0, errContradiction
			}
		case err != nil:
			res.Err = fmt.Errorf("%w: %w", ErrNotListed, err)
		default:
			listed.apply(l, res)
		}
		if other, twice := sent[key]; twice && whole.Outcome == forward.Done { // IDs from two sources of DEDUP_ID_FROM
			res.Outcome, res.Err = forward.Unknown, errSharedKey
			each[other] = *res
		}
		sent[key] = i
	}
	return each
}

// withoutList returns the result of a message that the answer does not list.
func withoutList(whole forward.Result, messages int) forward.Result {
	res := whole
	res.Excerpt = excerpt(whole.Excerpt)
	unbuilt := whole.Outcome == forward.Reject && whole.Status == 0
	switch {
	case whole.Outcome == forward.Done:
		res.Outcome, res.Err = forward.Unknown, ErrNotListed
	case whole.Outcome == forward.Unknown, whole.Outcome == forward.Unreachable, messages == 1, whole.Requested == forward.Defer:
	case whole.Requested != forward.Unknown, whole.Status == http.StatusRequestEntityTooLarge, unbuilt:
		res.Outcome, res.RetryAfter, res.Err = forward.Defer, time.Millisecond, ErrRefused
	default:
		res.Outcome, res.RetryAfter, res.Err = forward.Unknown, 0, cmp.Or(whole.Err, ErrHalfway)
	}
	return res
}
