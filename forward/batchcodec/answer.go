package batchcodec

import (
	"errors"
	"fmt"
	"net/http"
	"time"

	"rabbitonce/forward"
)

var (
	errNotListed     = errors.New("the answer lists no outcome for the message")
	errHalfway       = errors.New("the batch failed without saying which messages were done")
	errRefused       = errors.New("the service refused the whole batch")
	errContradiction = fmt.Errorf("%w, but contradicts itself", errNotListed)
	errSharedKey     = fmt.Errorf("%w: another message of the batch has the same key", errNotListed)
)

// NotListedRemedy says what to do about forward.WhyNotListed.
const NotListedRemedy = `with FORWARD_BATCH, the service gets a JSON list, and must answer [{"key":"...","outcome":"done"}] ` +
	"with each key and nothing else in the body, not even a warning of PHP's display_errors. " +
	"If a login or maintenance page answers, set FORWARD_HEALTH_PATH and FORWARD_HEALTH_STATUS. " +
	"If the handler expects single messages, unset FORWARD_BATCH"

// UnsetBatchHint precedes the remedy for a failure of a service that has not listed a success yet.
const UnsetBatchHint = "if the service expects single messages, unset FORWARD_BATCH. Otherwise: "

// split derives the result of each message from the result of the whole batch, whose Excerpt must be the entire body.
// Each Excerpt is that body or one entry of it, still uncut and with any secrets.
func split(whole forward.Result, messages []*forward.Request) []forward.Result {
	// Each message starts with the result that applies if the answer does not list it.
	unlisted := unlistedResult(whole, len(messages))
	results := make([]forward.Result, len(messages))
	for i := range results {
		results[i] = unlisted
	}

	inconclusive := unlisted.Outcome == forward.Unknown || unlisted.Outcome == forward.Unreachable
	switch {
	case whole.Outcome == forward.Done:
		applyList(whole.Excerpt, messages, results)
	case !inconclusive:
		// The status or Delivery-Action says that nothing was done, but the body may disagree.
		markContradictions(whole.Excerpt, messages, results)
	}

	return results
}

// applyList updates the result of each message from the list in the body of a successful answer.
func applyList(body []byte, messages []*forward.Request, results []forward.Result) {
	list, listErr := readList(body)
	indexByKey := make(map[string]int, len(messages))

	for i, message := range messages {
		key := forward.SentKey(message.IdempotencyKey)
		result := &results[i]

		if listErr != nil {
			result.Err = fmt.Errorf("%w: %w", errNotListed, listErr)
		} else {
			list.apply(key, result)
		}

		// IDs from two sources of DEDUP_ID_FROM can give the same key, and the list cannot tell such messages apart.
		if earlier, shared := indexByKey[key]; shared {
			markNotListed(result, errSharedKey)
			results[earlier] = *result
		}
		indexByKey[key] = i
	}
}

// markContradictions sets the outcome to Unknown for each message that the body of an unsuccessful answer lists as
// done.
func markContradictions(body []byte, messages []*forward.Request, results []forward.Result) {
	list, _ := readList(body) // a body without a list contradicts nothing

	for i, message := range messages {
		key := forward.SentKey(message.IdempotencyKey)
		if list.byKey[key].anyDone {
			markNotListed(&results[i], errContradiction)
		}
	}
}

func markNotListed(result *forward.Result, problem error) {
	result.Outcome = forward.Unknown
	result.Why = forward.WhyNotListed
	result.RetryAfter = 0
	result.Err = problem
}

// unlistedResult returns the result of a message that the answer does not list, given the result of the whole batch.
func unlistedResult(whole forward.Result, batchSize int) forward.Result {
	result := whole

	if whole.Outcome == forward.Done { // only the list says that a message is done
		markNotListed(&result, errNotListed)
		return result
	}

	inconclusive := whole.Outcome == forward.Unknown || whole.Outcome == forward.Unreachable
	// Delivery-Action: defer speaks for all messages, and a batch of one cannot be half done.
	appliesToEachMessage := inconclusive || batchSize == 1 || whole.Requested == forward.Defer
	if appliesToEachMessage {
		return result
	}

	if isRefusal(&whole) { // the service refused the whole batch, so send this message again at once, alone
		result.Outcome = forward.Defer
		result.RetryAfter = time.Millisecond // 0 would mean that no delay was requested
		result.Why = forward.WhyBatchRefused
		result.Err = errRefused
		return result
	}

	// The handler may have stopped halfway.
	result.Outcome = forward.Unknown
	result.RetryAfter = 0
	if result.Err == nil {
		result.Why = forward.WhyHalfway
		result.Err = errHalfway
	}
	return result
}

// isRefusal reports whether the result of a failed batch shows that none of its messages was done.
func isRefusal(whole *forward.Result) bool {
	hasDeliveryAction := whole.Requested != forward.Unknown
	requestNotBuilt := whole.Outcome == forward.Reject && whole.Status == 0
	return hasDeliveryAction || requestNotBuilt || whole.Status == http.StatusRequestEntityTooLarge
}
