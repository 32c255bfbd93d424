package failure

import (
	"cmp"
)

// NotFoundBySearch begins the cause of each unknown outcome whose retry a search protects. The manual names these words.
const NotFoundBySearch = "the search has not found its work"

// RetryAfterLock begins the error of a dead letter whose request was slow, and whose work a search has not found.
const RetryAfterLock = NotFoundBySearch + ", but a slow request can still save it. " +
	"Retry it only once the lock or stall in the service is over. If the search is off by then, look in the service first"

// RetryIfNotFound is the advice for unknown outcomes whose work a search has not found.
const RetryIfNotFound = "The search has not found the work, but cannot see a request that still waits. " +
	"So retry only once the lock or stall in the service is over. " +
	"If there is work outside the database, such as a charge, finish the rest by hand and mark it as done instead."

// LookInTheService is the first step with a dead letter whose outcome is unknown. A request can outlive its timeout, and
// a commit even the service's process, so an early look may miss work that is saved later.
const LookInTheService = "Wait until neither the service nor its database can still be working on the request, " +
	"which can outlast a timeout or a crash. Then look in the service for the message's work, " +
	"including any outside its database, such as a charge at a payment provider. If only a part is there, finish the rest by hand."

// LookOutsideTheDatabase follows the advice to settle many unknown outcomes by one query. A handler that has charged a card
// and then failed has left no row.
const LookOutsideTheDatabase = "The query cannot show work outside the database, such as a charge at a payment provider, " +
	"so look there too. A retry would repeat such work: finish that message by hand, and add its value to the query's result."

// CountWhatASuccessLeaves says which rows prove the work. A shop also keeps the cart of an order that has failed.
const CountWhatASuccessLeaves = "Count only what a successful request leaves, even if it was deleted or archived since."

// BeforeRetryingTheRest precedes the retry that follows a result without rows.
const BeforeRetryingTheRest = "A failed query has no rows either. " +
	"Retry only if it has run, and if no work was done outside the database, such as a charge."

// CheckTheService is the same step, as a clause that "If so" can follow.
const CheckTheService = "check whether the service processed the message, once neither it nor its database can still be working on it " +
	"(partial work, such as a charge without an order, counts once you have finished it by hand)"

// reasonTexts say what happened, and what helps, for each of republish.RedriveReasons.
var reasonTexts = map[string]string{
	"rejected":           "The service refused the message. Correct it, or fix the service and retry.",
	"attempts-exhausted": "Every attempt failed (RETRY_MAX_ATTEMPTS). Fix the service, then retry.",
	"max-age":            "The message became too old (RETRY_MAX_AGE). Retry it when the service is ready.",
	"unknown-outcome": "The service may have done the work. " + LookInTheService +
		" If it is there, mark the message as done. If it is missing, retry it.",
	"missing-id": "DEDUP_ID_FROM found no ID. Correct that setting and retry, or send the message under a new ID.",
	"conflict":   "Another message had this ID, with a different body, routing key or type. " + ConflictAdvice + ".",
	ConflictSent: "This is a copy: observe mode has sent the message, although another had its ID. " + ConflictSentAdvice + ".",
	ConflictUnknown: "This is a copy: observe mode has sent the message, although another had its ID. " +
		ConflictUnknownAdvice + ".",

	"broker-rejected":       "A consumer rejected the message, and the broker dead-lettered it.",
	"broker-expired":        "The message expired in the broker.",
	"broker-maxlen":         "The message's queue was full.",
	"broker-delivery-limit": "The message reached the delivery limit of its queue.",
}

// ExplainReason explains the reason of a dead letter, which may come from a later version of rabbitonce.
func ExplainReason(reason string) string {
	return cmp.Or(reasonTexts[reason], "This version does not know the reason.")
}
