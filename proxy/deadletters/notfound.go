package deadletters

import (
	"maps"

	"rabbitonce/dedup"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/republish"
)

// A dead letter may be corrected despite an unknown outcome, if the search has not found its work. The correction keeps
// the ID, the mark and the record, so a replica searches again before it sends it.

const lateOriginalRisk = "an outcome was unknown, but no search has found the work. It is searched for again before " +
	"the correction is sent. If the service is still working on the original, or the correction changes a value " +
	"that the search uses, both can be saved"

const hashedMarkRefusal = "an outcome was unknown, and its ID is a hash of the content (DEDUP_ID_FROM or DEDUP_ON_MISSING_ID). " +
	"An edit would change that hash, so no search could find the original. " +
	"Check in the service: if the work is missing, discard it and publish a corrected message"

// wasSearchedInVain reports whether a search after the last request has found no work. The dead-id shows that no request
// has been sent since.
func wasSearchedInVain(dead republish.DeadLetter, stored recordLookup) bool {
	return stored.hasState(dedup.StateDead) && dead.Headers[republish.NotFoundHeader] == stored.Record.DeadID
}

// markAsCorrection tells the replicas that message corrects a dead letter, if that was searched for in vain.
func markAsCorrection(message *broker.Delivery, dead republish.DeadLetter) {
	deadID, notFound := dead.Headers[republish.NotFoundHeader].(string)
	if !notFound {
		return
	}

	message.Headers = maps.Clone(message.Headers)
	message.Headers[republish.CorrectedHeader] = deadID
}
