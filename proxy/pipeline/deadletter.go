package pipeline

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/backoff"
	"rabbitonce/proxy/broker"
	sessionpkg "rabbitonce/proxy/broker/session"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/republish"
	"rabbitonce/proxy/status"
)

// DeadLetterInfo is why a message is dead, as its dead letter tells.
type DeadLetterInfo struct {
	Reason   dedup.Reason
	DeadID   string // "" when no record is dead: missing ID, conflict
	Attempts int
	Status   int       // of the last answer; 0 when there was none
	Problem  string    // of the last attempt
	Response []byte    // beginning of the last answer
	First    time.Time // when the ID was first claimed; zero when it was not
	keep     bool      // an outcome was unknown: the record stays after the letter
}

// conflictProblem is what a letter of reason conflict says, and what helps.
const conflictProblem = "another message had this ID first, with a different body: publish this one under a new ID; put back as it is, it is refused again"

// cause is the reason with the last answer, if there was one.
func (o DeadLetterInfo) Cause() string {
	if o.Status == 0 {
		return o.Reason.String()
	}
	return fmt.Sprintf("%s (status %d)", o.Reason, o.Status)
}

// keyOf is the message's among those that are not done.
func (o DeadLetterInfo) keyOf(m *Message) string {
	if o.Reason == dedup.ReasonConflict {
		return m.key + " conflict" // the key alone is that of the other message, which may end done
	}
	return m.key
}

// obituaryOf is what a dead record still knows, for a letter that is published again.
func obituaryOf(rec dedup.Record) DeadLetterInfo {
	return DeadLetterInfo{Reason: rec.Reason, DeadID: rec.DeadID, Attempts: rec.Attempts, First: rec.FirstClaimed, keep: rec.EverUnknown}
}

// bury writes `dead` before the letter is published, so that no copy is POSTed meanwhile and whoever finds the record
// publishes the letter again. res is the POST that led here; nil when there was none.
func (q *Queue) bury(work, hold context.Context, m *Message, claim dedup.Claim, reason dedup.Reason, res *forward.Result) turn {
	o := DeadLetterInfo{Reason: reason, Attempts: claim.Record.Attempts, First: claim.Record.FirstClaimed, keep: claim.Record.EverUnknown}
	unknown := false
	if res == nil || res.Outcome == forward.Reject && res.Status == 0 {
		o.Attempts-- // this one did not begin
	}
	if res != nil {
		o.Status, o.Response, o.Problem = res.Status, res.Excerpt, answer.ErrText(res.Err)
		unknown = res.Outcome == forward.Unknown
		o.keep = o.keep || unknown
	}
	o.DeadID = dedup.NewDeadID()
	result, err := q.record(work, func(ctx context.Context) (dedup.Settlement, error) {
		return q.store.Bury(ctx, claim.Lease, reason, o.DeadID, unknown)
	})
	if t, stop := q.notApplied(result, err); stop {
		return t
	}
	return q.publishLetter(hold, m, o)
}

// publishLetter puts the dead letter into its queue, trying until the broker has confirmed it or the delivery has to
// go back; then whoever gets it next finds the record dead and publishes the letter. With DEADLETTER_MODE=reject
// nothing is published: the settlement is all.
func (q *Queue) publishLetter(hold context.Context, m *Message, o DeadLetterInfo) turn {
	end := ending{fate: fateDead}
	if !o.keep {
		end.clear = o.DeadID
	}
	if q.cfg.DeadLetterMode == config.DeadLetterByReject {
		end.reject = &o
		return over(end)
	}
	q.held(1)
	defer q.held(-1)
	if m.key != "" { // those without an ID are counted once they are there
		q.notDone(o.keyOf(m), m, o.Attempts, status.DeadLetterPrefix+o.Cause()+status.UnpublishedSuffix, 0)
	}
	pauses := backoff.Backoff{First: 200 * time.Millisecond, Last: 10 * time.Second}
	for {
		sent, leftOut := q.Compose(m, o)
		err := q.publishOut(hold, broker.DeadLetterQueue(q.cfg.DeadLetterQueue), sent)
		if err == nil {
			q.noteLeftOut(m, leftOut)
			break
		}
		if hold.Err() != nil {
			return over(ending{fate: fateReturned})
		}
		q.letters.Down(err)
		if backoff.Sleep(hold, pauses.Next()) != nil {
			return over(ending{fate: fateReturned})
		}
	}
	q.letters.Up()
	q.noteDead(m, o)
	return over(end)
}

// lastWord is how long a letter that is under way at the end of its session may take for its confirm: one that is given
// up is published again by whoever gets the message next.
const lastWord = 2 * time.Second

// publishOut publishes, and waits for the confirm a little longer when hold ends meanwhile, unless the session is lost.
func (q *Queue) publishOut(hold context.Context, to broker.Destination, sent broker.Publishing) error {
	if hold.Err() != nil {
		return context.Cause(hold)
	}
	ctx, cancel := context.WithCancelCause(context.WithoutCancel(hold))
	defer cancel(nil)
	stop := context.AfterFunc(hold, func() {
		cause := context.Cause(hold)
		if errors.Is(cause, sessionpkg.ErrEnded) {
			cancel(cause)
			return
		}
		time.AfterFunc(lastWord, func() { cancel(cause) })
	})
	defer stop()
	return q.Publisher.Publish(ctx, to, sent)
}

// noteDead counts a dead letter that the broker has.
func (q *Queue) noteDead(m *Message, o DeadLetterInfo) {
	q.Metrics.deadLetters[o.Reason].Inc()
	m.dead(o.Reason)
	q.notDone(o.keyOf(m), m, o.Attempts, status.DeadLetterPrefix+o.Cause(), 0)
	q.Log.Warn("dead letter", "id", m.logID(), "reason", o.Reason.String(), "attempts", o.Attempts, "status", o.Status,
		"error", o.Problem, "dead_letter_queue", q.cfg.DeadLetterQueue)
}

// clearPause is how long after its settlement the record of a dead letter is deleted: the broker may be told and a quorum
// queue not have it yet (see burst), and if the channel is lost then, the message comes again and must find itself dead.
const clearPause = time.Second

// clearDead deletes the record of a message that is now in the dead letters and whose outcome was never unknown, so
// that any tool can put it back to work. Until then it is kept, also when the session that settled the message is lost.
func (q *Queue) clearDead(m *Message, deadID string) {
	session, key, id := m.session, m.key, m.logID() // not the message: its body may be large
	q.handlers.Go(func() {
		pause := time.NewTimer(clearPause)
		defer pause.Stop()
		select {
		case <-pause.C:
		case <-session.Ended:
			if session.Lost != nil {
				return
			}
			<-pause.C
		}
		if err := q.store.Undead(q.patience.context(), key, deadID); err != nil {
			q.Log.Warn("the record of a dead letter could not be deleted: until it expires, a message with this ID and without the header x-rabbitonce-dead-id is dead-lettered again",
				"id", id, "error", err.Error())
		}
	})
}

// compose makes the message as it goes to the dead letters: as it was, and why it is dead.
func (q *Queue) Compose(m *Message, o DeadLetterInfo) (sent broker.Publishing, leftOut []string) {
	if o.First.IsZero() {
		o.First = m.seen
	}
	return ComposeDeadLetter(q.cfg.Name, m.Delivery, o, q.Publisher.HeaderRoom())
}

func ComposeDeadLetter(queue string, d *broker.Delivery, o DeadLetterInfo, room int) (sent broker.Publishing, leftOut []string) {
	sent = republish.Copy(d, republish.HeaderPrefix)
	set := func(name string, value any) { sent.Headers[republish.HeaderPrefix+name] = value }
	set("reason", o.Reason.String())
	set("attempts", int64(o.Attempts))
	set("queue", queue)
	first := o.First
	now := time.Now()
	if first.After(now) { // by the store's clock
		first = now
	}
	set("first-seen", republish.FormatTime(first))
	set("dead-at", republish.FormatTime(now))
	for name, value := range map[string]string{
		"dead-id": o.DeadID, "error": republish.Shorten(o.Problem), "response": strings.ToValidUTF8(string(o.Response), "?"), "left-out": "",
	} {
		republish.SetOrClear(sent.Headers, republish.HeaderPrefix+name, value)
	}
	delete(sent.Headers, republish.HeaderPrefix+"status")
	if o.Status != 0 {
		set("status", int64(o.Status))
	}
	return sent, republish.FitHeaders(sent.Headers, room)
}

func (q *Queue) noteLeftOut(m *Message, names []string) {
	if len(names) > 0 {
		q.Log.Warn("headers of the message did not fit into its dead letter and were left out, the largest first", "id", m.logID(), "left_out", len(names))
	}
}
