package config

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"rabbitonce/dedup"
	"rabbitonce/forward"
)

// checkDefaultPolicy examines a queue that leaves FORWARD_ON_UNKNOWN at its default, deadletter. Some options would
// lose their own promise under it, so the operator must choose. The policy is never derived from other settings: a
// lookup or table that is meant for one queue would confirm the work of another.
func (c *Config) checkDefaultPolicy(env *environment, q *Queue) {
	const (
		name  = "FORWARD_ON_UNKNOWN"
		retry = "set retry if your service skips a repeated Idempotency-Key"
	)

	switch {
	case q.Forward.LookupText != "":
		env.problem(name, "is required for queue %s, which has %s: set lookup, or nothing is searched. "+
			"If the search is meant for another queue, set deadletter for this one", q.Name, q.Forward.SearchSetting())
	case q.Forward.Batches():
		env.problem(name, "is required for queue %s, because with FORWARD_BATCH one crash would dead-letter whole batches: "+
			"%s, or set table or lookup", q.Name, retry)
	case q.Ordering.Enabled():
		env.problem(name, "is required for queue %s, which has ORDERING: %s, which keeps the order, as table and lookup do. "+
			"Otherwise set deadletter: later messages then overtake one whose outcome is unknown", q.Name, retry)
	case q.DeadLetterMode == DeadLetterByReject:
		env.problem(name, "is required for queue %s, which has DEADLETTER_MODE=reject: %s. Otherwise set deadletter, table or lookup, "+
			"and make sure that the queue's dead-letter exchange keeps every message whose outcome is unknown", q.Name, retry)
	}

	_, limitsResends := env.Lookup("FORWARD_UNKNOWN_MAX")
	if limitsResends && q.Forward.UnknownMax > 0 {
		c.warnf("FORWARD_UNKNOWN_MAX of queue %s has no effect, because the first unknown outcome makes a dead letter: "+
			"set FORWARD_ON_UNKNOWN=retry if your service skips repeats, and otherwise unset it", q.Name)
	}
}

// notePolicies says, for each policy in use, what follows an unknown outcome.
func (c *Config) notePolicies(env *environment) {
	if len(env.problems) > 0 {
		return // one of them may be that the default does not apply
	}

	var notes []string
	queuesByNote := map[string][]string{}

	for _, q := range c.Queues {
		note := q.describePolicy() + q.describe500() + c.describeUnguardedCrash(&q)
		notes = appendOnce(notes, note)
		queuesByNote[note] = append(queuesByNote[note], q.Name)
	}

	for _, note := range notes {
		c.RepeatNotes = append(c.RepeatNotes, nameQueues(queuesByNote[note])+": "+note)
	}
}

func (q *Queue) describePolicy() string {
	const unknown = "after an unknown outcome, such as a timeout or a crash, "
	policy := q.Forward.OnUnknown

	switch {
	case !q.NamesPolicy:
		return unknown + "a message becomes a dead letter and is not sent again (FORWARD_ON_UNKNOWN=deadletter, the default). " +
			"Set retry only if your service skips a repeated Idempotency-Key"
	case policy == forward.UnknownRetry && q.Forward.UnknownMax > 0:
		return unknown + "a message is sent again, so your service must skip repeats (FORWARD_ON_UNKNOWN=retry)"
	case policy.Asks():
		return fmt.Sprintf("%sa message is sent again only if its work is not found (FORWARD_ON_UNKNOWN=%s)", unknown, policy)
	default:
		return fmt.Sprintf("%sa message becomes a dead letter and is not sent again (FORWARD_ON_UNKNOWN=%s)", unknown, policy)
	}
}

// describe500 returns a sentence to append where a 500 decides between a repeat and a dead letter.
func (q *Queue) describe500() string {
	if q.Forward.OnUnknown != forward.UnknownDeadLetter {
		return ""
	}

	switch q.Forward.OutcomeOf(http.StatusInternalServerError) {
	case forward.Unknown:
		return ". A 500 is an unknown outcome too, because it can follow saved work"
	case forward.Fail, forward.Defer:
		return ". A 500 is retried, which repeats any work that the service has saved before it"
	default:
		return ""
	}
}

// describeUnguardedCrash returns a sentence to append if no record keeps a request from being repeated after a crash.
func (c *Config) describeUnguardedCrash(q *Queue) string {
	const despite = ". A crash can still repeat a request, because of "

	switch {
	case q.Forward.OnUnknown == forward.UnknownRetry && q.Forward.UnknownMax > 0:
		return ""
	case q.Dedup.Mode == dedup.ModeObserve:
		return despite + "DEDUP_MODE=observe"
	case c.Dedup.Store == dedup.StoreMemory:
		return despite + "DEDUP_STORE=memory"
	case q.Dedup.OnMissingID == dedup.MissingForward:
		return despite + "DEDUP_ON_MISSING_ID=forward"
	case c.Dedup.OnStoreDown == dedup.StoreDownForward:
		return despite + "DEDUP_ON_STORE_DOWN=forward"
	default:
		return ""
	}
}

// nameQueues names the first few queues, and counts the rest.
func nameQueues(names []string) string {
	const named = 5

	switch {
	case len(names) == 1:
		return "queue " + names[0]
	case len(names) <= named:
		return "queues " + strings.Join(names, ", ")
	default:
		return "queues " + strings.Join(names[:named], ", ") + " and " + strconv.Itoa(len(names)-named) + " more"
	}
}
