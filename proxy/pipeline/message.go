package pipeline

import (
	"cmp"
	"context"
	"strings"
	"time"

	"go.opentelemetry.io/otel/trace"

	"rabbitonce/dedup"
	"rabbitonce/dedup/id"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/session"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/republish"
)

// message is a delivery with its state in the pipeline.
type message struct {
	*broker.Delivery
	session *session.Session
	ticket  *ticket    // nil without ORDERING
	span    trace.Span // nil without tracing
	job     *jobState  // nil without long work

	id          id.ID
	key         string // of its record; "" without an ID
	fingerprint id.Fingerprint

	received  time.Time
	firstSeen time.Time // kept across wait queues
	entering  bool      // see intake
	progress
}

// progress is what a message carries from one turn to the next.
type progress struct {
	expiry    expiry
	busySince time.Time    // when a claim first found another holder
	unclaimed dedup.Record // counts the attempts made without a claim
	lookups   int          // inconclusive ones so far
	request   Request      // the latest
	counted   bool         // was claimed or counted as a duplicate, and is not counted again
}

// identify reads the ID by DEDUP_ID_FROM. The message's key stays empty if there is none.
func (q *Queue) identify(a arrival) *message {
	m := &message{Delivery: a.delivery, session: a.session, ticket: a.ticket, received: a.received, firstSeen: a.firstSeen}
	m.expiry, m.entering = a.expiry, !a.inWorkQueue
	lookups, _ := m.Headers[republish.LookupsHeader].(int64) // so that their delays keep growing after a wait queue
	m.lookups = int(lookups)
	delete(m.Headers, republish.LookupsHeader)
	m.takeUnclaimedCounts()
	if q.work != nil {
		attempt, _ := m.Headers[republish.JobHeader].(int64)
		m.job = &jobState{inWorkQueue: a.inWorkQueue, following: a.inWorkQueue || attempt > 0, attempt: int(attempt)}
		m.counted = m.job.following
	}
	delete(m.Headers, republish.JobHeader)
	if tracer := q.service.tracer; tracer != nil {
		m.span = tracer.StartDelivery(q.cfg.Name, m.Delivery, m.session.Consumer.Address(), m.received)
	}
	found, placeholder, ok := q.cfg.Dedup.IDFrom.Search(republish.Envelope(m.Delivery))
	q.journal.notePlaceholder("DEDUP_ID_FROM", placeholder)
	if ok {
		q.setID(m, found)
	}
	return m
}

func (q *Queue) setID(m *message, messageID id.ID) {
	m.id = messageID
	m.key = id.Key(q.cfg.Dedup.Prefix, q.cfg.Dedup.Consumer, messageID)
	m.fingerprint = id.FingerprintOf(m.Body)
}

// handleMissingID applies DEDUP_ON_MISSING_ID. The result is final unless the message is to be forwarded.
func (q *Queue) handleMissingID(drainCtx context.Context, m *message) result {
	q.journal.metrics.missingID.Inc()
	switch policy := q.cfg.Dedup.OnMissingID; {
	case policy == dedup.MissingHash:
		q.setID(m, id.Hash(republish.Envelope(m.Delivery)))
		return result{}
	case policy == dedup.MissingForward, q.observing():
		return result{}
	}
	var t turn
	for { // takes a slot, so that the brake applies
		r, ok := q.awaitTurn(drainCtx, m, &t)
		if ok {
			break
		}
		if r.final {
			return r
		}
	}
	q.limiter.RecordFailure(flow.Failure{Reason: dedup.ReasonMissingID})
	t.slot.Release()
	cause := cmp.Or(q.cfg.Dedup.IDFrom.Explain(republish.Envelope(m.Delivery)), flow.MissingIDRemedy)
	problem := "the message has no ID where DEDUP_ID_FROM looks (" + q.cfg.Dedup.IDFrom.String() + "): " + cause
	return q.deadLetters.publish(drainCtx, m, DeadLetterInfo{Reason: dedup.ReasonMissingID, Problem: problem})
}

// restore undoes what a wait queue or the dead-letter queue changed in d.
func (q *Queue) restore(d *broker.Delivery) (firstSeen time.Time, seenBefore bool) {
	if deadLetteredFrom(q.cfg.Name, d.Headers) { // in reject mode, the dead letter is the copy that had the verdict
		delete(d.Headers, verdictHeader)
		delete(d.Headers, unclaimedHeader)
	}
	firstSeen, delayed := republish.RestoreDelayed(d)
	if !delayed {
		firstSeen = time.Now()
	}
	return firstSeen, RestoreRedriven(q.cfg.Name, d) || delayed || d.Redelivered
}

// RestoreRedriven reports whether d is a redriven dead letter of the queue, and if so restores its exchange and routing key. Every
// redrive tool changes them, and an ID made by hash depends on them.
func RestoreRedriven(queue string, d *broker.Delivery) bool {
	if _, ok := d.Headers[republish.HeaderPrefix+"dead-id"].(string); !ok || d.Headers[republish.HeaderPrefix+"queue"] != queue {
		return false
	}
	exchange, hasExchange := d.Headers[republish.HeaderPrefix+"exchange"].(string)
	key, hasKey := d.Headers[republish.HeaderPrefix+"routing-key"].(string)
	if hasExchange && hasKey {
		d.Exchange, d.RoutingKey = exchange, key
	}
	return true
}

// deadID lets a redriven message reopen its dead record.
func (m *message) deadID() string {
	deadID, _ := m.Headers[republish.HeaderPrefix+"dead-id"].(string)
	return deadID
}

func (m *message) logID() string { return ShortID(m.id.Value) }

// ShortID returns a message ID as logs and listings show it: truncated, and valid UTF-8.
func ShortID(value string) string {
	const maxLength = 200
	if len(value) > maxLength {
		value = value[:maxLength] + "..."
	}
	return strings.ToValidUTF8(value, "?")
}
