package status

import (
	"fmt"
	"slices"
	"time"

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

	Timed  bool `json:"-"` // the failures are rejections, of which the brake lets go in time
	Unkept bool `json:"-"` // it does not, because their dead letters may not be kept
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

// brakeOn returns a notice if the queue holds retries or all messages, because too many failed in a row.
func brakeOn(s *Snapshot) *Notice {
	state := s.Brake
	if state == nil {
		return nil
	}

	notice := state.describe()
	notice.Said = s.brakeDetails()
	notice.Since = state.Since
	if state.Yielding {
		notice.Meanwhile = "This replica leaves the messages to the queue's other consumers, and tries one now and then."
	}
	notice.Meanwhile += " The first success releases the brake."

	advice := output.Sentence(state.Hint)
	if why := state.Failure.WhyUnknown; why != 0 {
		advice = s.Setup.ForUnknown(why)
	}
	notice.Remedy = remedy.Prose(advice) + " " + notice.Remedy
	return notice
}

// describe says what the brake holds. The remedy is the step that follows the hint.
func (b *Brake) describe() *Notice {
	const endWait = "After the repair, run `rabbitonce retry-now QUEUE`. " +
		"If only these messages are bad, `rabbitonce resume QUEUE --release-brake` lets them become dead letters."

	if b.LetGo != NotLetGo {
		return b.describeLetGo()
	}

	notice := &Notice{
		What:      "the brake is on: too many messages failed in a row",
		Cause:     b.Failure.Cause(),
		Meanwhile: "One message is tried at a time, with pauses of up to 5 minutes. Each can still become a dead letter.",
		Remedy:    endWait,
	}
	if b.Holds == "retries" {
		notice.Severity = SeverityWarning // new messages are not slowed down
		notice.What = "the brake is on for retries: too many attempts failed in a row"
		notice.Meanwhile = "New messages are sent at once. One retry is sent at a time, with pauses of up to 5 minutes."
		notice.Page = "runbooks/RabbitonceRetriesHeld.md"
		if notice.Cause != "" {
			notice.Cause += ", so retries are held"
		}
	}

	if b.Timed {
		notice.Meanwhile += " Rejections hold the queue for five minutes at most, unless another consumer can take it."
	}
	if b.Unkept {
		notice.Meanwhile += " Rejections hold the queue without a time limit, because their dead letters could be lost."
	}
	return notice
}

// describeLetGo is describe for a brake that has stopped holding.
func (b *Brake) describeLetGo() *Notice {
	const atFullSpeed = "Messages are sent at full speed, and those that fail can become dead letters."

	if b.LetGo == LetGoByRejections {
		return &Notice{
			Severity:  SeverityWarning, // new messages are not slowed down
			What:      "many messages in a row are rejected, and the brake does not hold them",
			Cause:     b.Failure.Cause(),
			Meanwhile: atFullSpeed,
			Remedy:    "`rabbitonce dead-letters QUEUE` shows them by cause, with the next step.",
			Page:      "3-run/troubleshooting.md#many-messages-fail-in-a-row",
		}
	}

	risk := "The broker would soon drop waiting messages, because of the queue's TTL or their own expiration. "
	if b.LetGo == LetGoByLength {
		risk = "The broker would soon drop or refuse messages, because the queue is near its length limit. "
	}
	notice := &Notice{
		What:      "too many attempts failed in a row, but the brake cannot hold this queue",
		Cause:     b.Failure.Cause(),
		Meanwhile: risk + atFullSpeed,
		Remedy:    "Do not pause the queue for long, or the broker drops or refuses messages.",
		Page:      "3-run/brake.md#queues-that-drop-messages",
	}
	if b.Holds == "retries" {
		notice.Severity = SeverityWarning
	}
	return notice
}

// brakeDetails describes the latest failure, and says when the next attempt is made.
func (s *Snapshot) brakeDetails() string {
	state := s.Brake

	details := fmt.Sprintf("%d in a row; the last: %s", state.InARow, state.Last)
	switch {
	case state.LetGo != NotLetGo: // new messages wait for no pause
	case time.Now().Before(state.Next):
		details += "; next attempt at " + Clock(state.Next) + " or later"
	default:
		details += "; next attempt as soon as one is due"
	}

	cause := state.Failure.Cause()
	latest := slices.IndexFunc(s.Failures, func(f RecentFailure) bool { return f.Failure.Cause() == cause })
	if latest >= 0 && s.Failures[latest].Response != "" {
		details += "; response: " + s.Failures[latest].Response
	}
	return details
}
