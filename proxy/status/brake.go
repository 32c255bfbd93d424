package status

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/output"
	"rabbitonce/proxy/output/remedy"
	"rabbitonce/proxy/status/failure"
)

// Brake describes a queue that holds retries or all messages, because too many failed in a row.
type Brake struct {
	Holds  string    `json:"holds"` // "retries" or "all"
	Since  time.Time `json:"since"`
	Next   time.Time `json:"next"` // when the pause ends, and a held message is tried
	InARow int       `json:"in_a_row"`
	Last   string    `json:"last"` // the latest failure, such as "fail (status 500)"
	Hint   string    `json:"hint"`

	Yielding bool        `json:"yielding,omitempty"` // the replica leaves the messages to the queue's other consumers
	LetGo    LetGoReason `json:"let_go,omitempty"`   // why the brake holds less than Holds says

	Failure failure.Failure `json:"-"` // the failure that Last describes

	MessagesExpire bool `json:"-"` // by the queue's TTL, or by the expiration of recent deliveries
	Timed          bool `json:"-"` // the failures are rejections, of which the brake lets go in time
	Unkept         bool `json:"-"` // it does not, because their dead letters may not be kept
}

// LetGoReason says why the brake has let go.
type LetGoReason string

// The reasons to let go.
const (
	NotLetGo          LetGoReason = ""
	LetGoByExpiry     LetGoReason = "expiry"  // the queue's TTL, or the messages' expiration
	LetGoByLength     LetGoReason = "length"  // a limit in messages or bytes, which either drops the oldest message or refuses the newest
	LetGoByRejections LetGoReason = "invalid" // the failures are rejections, which may not hold the queue any longer
)

const brakeCommands remedy.Text = " `rabbitonce inspect QUEUE` lists the failures with the service's responses. " +
	"A changed setting needs a restart. After the fix, `rabbitonce retry-now QUEUE` ends the brake's wait on all replicas. " +
	"If the messages themselves are at fault and may be dead-lettered, " +
	"`rabbitonce resume QUEUE --release-brake` lets them pass."

const brakeEffect = "One message is tried at a time, with pauses of up to 5 minutes. " +
	"Each can still become a dead letter, unless you pause the queue. " +
	"The first success releases the brake."

const heldRetriesEffect = "Either the service is broken, or only bad messages have arrived. " +
	"New messages are sent at once. One retry is sent after each pause of up to 5 minutes, " +
	"so that a wrong setting does not use up their attempts. The first success releases the brake."

const yieldingEffect = "This replica leaves the messages to the queue's other consumers. " +
	"After each pause of up to 5 minutes it asks for one message. The first success releases the brake."

const timedEffect = " Rejections hold the queue for five minutes at most, unless another consumer can take it. " +
	"The waiting messages are then sent at full speed."

const unkeptEffect = " Rejections hold the queue without a time limit, because their dead letters could be lost: " +
	"the dead-letter queue has a length limit, or a TTL or expiry below DEDUP_RETENTION, or in reject mode no route to it is known."

// letGoEffects say why the brake has let go, and what it still holds.
var letGoEffects = map[LetGoReason]string{
	LetGoByRejections: "Either the messages are bad, or the service or a setting is broken. " +
		"Rejections may not hold the queue any longer, so new messages are sent at full speed. ",
	LetGoByExpiry: "The broker would soon drop the waiting messages, because of the queue's TTL or their own expiration. " +
		"So new messages are sent at full speed, and with ORDERING retries too. If the service is slow, they can still expire. ",
	LetGoByLength: "The broker would soon drop or refuse messages, because the queue is near its length limit, " +
		"as a queue with a limit of 1,000 or less always is. So meanwhile, messages and retries are sent at full speed. ",
}

const letGoRisk = "Those that fail can become dead letters. The first success releases the brake."

// letGoCommands replace brakeCommands, because there is no pause to end.
const letGoCommands remedy.Text = " `rabbitonce inspect QUEUE` lists the failures with the service's responses. " +
	"After the fix, `rabbitonce dead-letters list QUEUE` shows what you can retry."

const pauseToStopRejections remedy.Text = " To stop the dead letters meanwhile, first make sure that the queue has no TTL or " +
	"length limit: `rabbitonce check` says whether it sees those of a policy. " +
	"Then run `rabbitonce pause QUEUE --all-replicas`, and after the fix `rabbitonce resume QUEUE --all-replicas`."

// retryNeedsAnID corrects what the hint suggests: a repair of the publisher does not reach the earlier messages.
const retryNeedsAnID remedy.Text = " These dead letters still lack an ID, so a retry works only after you have changed " +
	"DEDUP_ID_FROM or DEDUP_ON_MISSING_ID. Otherwise have them published again."

const doNotPause remedy.Text = " Do not pause the queue for long, or the broker drops or refuses messages."

// brakeOn returns a notice if the queue holds retries or all messages, because too many failed in a row.
func brakeOn(s *Snapshot) *Notice {
	state := s.Brake
	if state == nil {
		return nil
	}

	cause := state.Failure.Cause()
	details := fmt.Sprintf("%d in a row; the last: %s", state.InARow, state.Last)
	switch {
	case state.LetGo != NotLetGo: // new messages wait for no pause
	case time.Now().Before(state.Next):
		details += "; next attempt at " + Clock(state.Next) + " or later"
	default:
		details += "; next attempt as soon as one is due"
	}

	// Quote the service's response to the latest failure with the same cause.
	latest := slices.IndexFunc(s.Failures, func(f RecentFailure) bool { return f.Failure.Cause() == cause })
	if latest >= 0 && s.Failures[latest].Response != "" {
		details += "; response: " + s.Failures[latest].Response
	}

	commands := brakeCommands
	if state.LetGo != NotLetGo {
		commands = s.adviceAfterLettingGo()
	}

	notice := &Notice{
		What:      "the brake is on: too many messages failed in a row",
		Cause:     cause,
		Meanwhile: brakeEffect,
		Remedy:    remedy.Prose(output.Sentence(state.Hint)) + commands,
		Said:      details,
		Since:     state.Since,
	}
	if why := state.Failure.WhyUnknown; why.IsOwnLimit() {
		notice.Remedy = remedy.Prose(s.Setup.ForUnknown(why)) + commands
	}
	if state.Holds == "retries" {
		notice.Severity = SeverityWarning // new messages are not slowed down
		notice.What = "the brake is on for retries: too many attempts failed in a row"
		notice.Meanwhile = heldRetriesEffect
		notice.Page = "runbooks/RabbitonceRetriesHeld.md"
		if cause != "" {
			notice.Cause += ", so retries are held"
		}
	}

	switch state.LetGo {
	case LetGoByRejections:
		notice.Severity = SeverityWarning // new messages are not slowed down
		notice.What = "the brake has let go: many messages in a row are being rejected"
		notice.Meanwhile = letGoEffects[state.LetGo] + letGoRisk
		notice.Page = "3-run/brake.md#invalid-messages"
	case LetGoByExpiry, LetGoByLength:
		notice.What = "the brake has let go: too many attempts failed in a row, but the queue cannot wait"
		notice.Cause = cause
		notice.Meanwhile = letGoEffects[state.LetGo] + letGoRisk
		notice.Page = "3-run/brake.md#queues-that-drop-messages"
	case NotLetGo:
		if state.Timed {
			notice.Meanwhile += timedEffect
		}
		if state.Unkept {
			notice.Meanwhile += unkeptEffect
		}
		if s.Drops.Retention.IsLimited() {
			notice.Meanwhile += " The brake lets go if the broker would soon drop messages, but a pause does not."
		}
	}

	if !strings.Contains(state.Hint, "FORWARD_HEALTH_PATH") {
		notice.Remedy += s.healthPathAdvice()
	}

	if state.Yielding {
		notice.Meanwhile = yieldingEffect
	} else if s.hasHealthyPeer() {
		notice.Remedy += " If only this replica's service is broken, `rabbitonce pause QUEUE` leaves the messages to the other replicas."
	}
	return notice
}

// adviceAfterLettingGo offers a pause only where nothing is known that would make it lose messages.
func (s *Snapshot) adviceAfterLettingGo() remedy.Text {
	advice := letGoCommands
	if s.Brake.Failure.Reason == dedup.ReasonMissingID {
		advice += retryNeedsAnID
	}

	isLimited := s.Brake.MessagesExpire || s.Drops.Retention.IsLimited()
	switch {
	case isLimited || s.Brake.LetGo != LetGoByRejections:
		return advice + doNotPause
	case len(s.Paused) > 0:
		return advice
	default:
		return advice + pauseToStopRejections
	}
}

func (s *Snapshot) hasHealthyPeer() bool {
	return slices.ContainsFunc(s.Replicas, func(r Replica) bool { return r.Name != s.Replica && r.State == StateConsuming })
}
