package letter

import (
	"testing"

	"rabbitonce/forward"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/status/failure"
	"rabbitonce/proxy/status/hint"
	"rabbitonce/proxy/test/kit/must"
)

const noID = "the message has no ID where DEDUP_ID_FROM looks (json:/id)"

func causeOfError(text string) string {
	return KindOf(sample("{}", broker.Table{"x-rabbitonce-error": text})).Cause
}

// Brokers hold these texts, so they never change. After a rewording, add the new text.
func TestTheAdviceInAStoredErrorIsNoPartOfItsCause(t *testing.T) {
	const conflict = ". If both are the same event, discard the dead letter: a new ID would repeat the work. Otherwise send it under a new ID"

	for _, stored := range []struct{ cause, advice string }{
		// Release 0.12.0.
		{"this message ID was already used with a different body", conflict},
		{"this message ID was already used with the same body, but another routing key or type", conflict},
		{noID, ": another place looks like the ID. If each event has its own value there, set DEDUP_ID_FROM=json:/id,type"},
		{noID, ": the body is empty, so set it to the header that holds the ID, as header:NAME, or have the publisher set message_id"},
		{noID, ": set it to the field that holds the ID. If there is none, have the publisher set message_id, " +
			"or set DEDUP_ON_MISSING_ID=hash, which treats identical messages as duplicates, " +
			"also different events that a move or a shovel has left without their routing keys; " +
			"hash ignores headers, so never use it for empty bodies"},
		{noID + ": json:/id: the value is blank", ""},
		{"the error came late, as from a time limit that lets the work go on", ""},

		// Later releases.
		{"the error came late, as from a time limit that lets the work go on", ". If its database is down, the health path must check it"},
		{"the service may have saved the work before this error", ". Read the cause in its log"},
		{"the answer is a redirect, which a form also sends after it has saved", ". If the work is missing, put credentials into it"},
	} {
		must.Equal(t, "cause", stored.cause, causeOfError(stored.cause+stored.advice))
	}
}

func TestTheAdviceInANewErrorIsNoPartOfItsCause(t *testing.T) {
	for _, advice := range []string{hint.MissingIDRemedy(""), hint.MissingIDRemedy("json:/id,type"), hint.IDForEmptyBody} {
		must.Equal(t, "cause", noID, causeOfError(failure.MissingIDError("json:/id", advice)))
	}

	for _, doubt := range []error{forward.ErrServerError, forward.ErrFormRedirect, forward.ErrLateError} {
		stored := hint.Setup{}.ForDeadLetter(forward.Result{Status: 500, Err: doubt})
		must.Equal(t, "cause", doubt.Error(), causeOfError(stored))
	}
}
