package letter

import (
	"errors"
	"testing"

	"rabbitonce/forward"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/status/hint"
	"rabbitonce/proxy/test/kit/must"
)

const noID = "the message has no ID where DEDUP_ID_FROM looks (json:/id)"

func causeOfError(text string) string {
	return KindOf(sample("{}", broker.Table{"x-rabbitonce-reason": "unknown-outcome", "x-rabbitonce-error": text})).Cause
}

func TestTheAdviceInAStoredErrorIsNoPartOfItsCause(t *testing.T) {
	const conflict = ". If both are the same event, discard the dead letter: a new ID would repeat the work. Otherwise send it under a new ID"

	for _, stored := range []struct{ cause, advice string }{
		// Release 0.12.0.
		{"this message ID was already used with a different body", conflict},
		{"this message ID was already used with the same body, but another routing key or type", conflict},
		{noID + ": another place looks like the ID", ". If each event has its own value there, set DEDUP_ID_FROM=json:/id,type"},
		{noID + ": set it to the field that holds the ID", ". If there is none, have the publisher set message_id"},
		{noID + ": json:/id: the value is blank", ""},
		{"the error came late, as from a time limit that lets the work go on", ""},

		// Later releases.
		{noID, ". Set it to the field that holds the ID. If there is none, have the publisher set message_id"},
		{"the error came late, as from a time limit that lets the work go on", ". If its database is down, the health path must check it"},
		{"the service may have saved the work before this error", ". Read the cause in its log"},
		{"the answer is a redirect, which a form also sends after it has saved", ". If the work is missing, put credentials into it"},
	} {
		must.Equal(t, "cause", stored.cause, causeOfError(stored.cause+stored.advice))
	}
}

func TestTheAdviceInANewErrorIsNoPartOfItsCause(t *testing.T) {
	for _, why := range []forward.Why{forward.WhyServerError, forward.WhyFormRedirect, forward.WhyLate, forward.WhyWebPage} {
		stored := hint.Setup{}.ForDeadLetter(forward.Result{Status: 500, Why: why, Err: errors.New("a problem")})

		must.Contain(t, stored, "a problem. ")
		must.Equal(t, "cause", "a problem", causeOfError(stored))
	}
}

func TestTheUsersOwnSentencesStayInTheCause(t *testing.T) {
	const text = "Bad order. It has no SKU"

	for _, headers := range []broker.Table{
		{"x-rabbitonce-reason": "rejected", "x-rabbitonce-error": text},
		{"x-rabbitonce-response": text},
	} {
		must.Equal(t, "cause", text, KindOf(sample("{}", headers)).Cause)
	}
}
