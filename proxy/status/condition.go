package status

import (
	"fmt"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/broker"
)

// Severity is how much a condition matters.
type Severity uint8

const (
	SeverityOK      Severity = iota
	SeverityInfo             // on its way, or to know
	SeverityWarning          // goes on, and a person should look
	SeveritySlowed           // goes on slowly
	SeverityStopped          // stands still
)

var gradeNames = [...]string{SeverityOK: "fine", SeverityInfo: "note", SeverityWarning: "look", SeveritySlowed: "slow", SeverityStopped: "still"}

func (g Severity) String() string { return gradeNames[g] }

// condition is a way in which a queue does not go on as usual, in words for a person who has never seen this program.
type condition struct {
	Name  string // as the label `why` of queue_paused, where that has it
	Grade Severity
	find  func(Snapshot) *Notice // nil where the queue is not in this condition
}

// Snapshot is what conditions are found in.
type Snapshot struct {
	Status // of all, without its queues
	Queue
	Recent Recent
}

// notice is a condition that a queue is in.
type Notice struct {
	Name      string    `json:"name"`
	Severity  Severity  `json:"-"`
	What      string    `json:"what"`           // a sentence without its full stop, which follows "orders: "
	Meanwhile string    `json:"meanwhile"`      // what happens to the messages
	Remedy    string    `json:"remedy"`         // what to do
	Said      string    `json:"said,omitempty"` // in the words of broker, store or service
	Since     time.Time `json:"since,omitzero"`
}

const ConditionBroker = "broker"

// conditions lists them all, what explains the others first. To add one, add a row; when a queue in it has no consumer, let
// notConsumed leave that out.
func Conditions() []condition {
	return []condition{
		{"paused", SeverityStopped, pausedOnRequest},
		{"store", SeverityStopped, storeAway},
		{"service", SeverityStopped, serviceAway},
		{ConditionBroker, SeverityStopped, notConsumed},
		{"brake", SeveritySlowed, brakeOn},
		{"dead-letter-publishing", SeverityWarning, lettersStuck},
		{"wait-queue-publishing", SeverityWarning, waitsStuck},
		{"without-store", SeverityWarning, withoutStore},
		{"unrecorded", SeverityWarning, someUnrecorded},
		{"unclaimable", SeverityWarning, unclaimable},
		{"hanging", SeverityWarning, requestsHang},
		{"waiting", SeverityWarning, noneDone},
		{"dead-letters", SeverityWarning, newLetters},
		{"hint", SeverityInfo, hinted},
	}
}

// notices are the conditions that a queue is in, in the order of conditions.
func Notices(s Snapshot) []Notice {
	if s.State == StateDraining {
		return nil // what is missing now is of no use to know
	}
	var found []Notice
	for _, c := range Conditions() {
		if n := c.find(s); n != nil {
			n.Name, n.Severity = c.Name, c.Grade
			found = append(found, *n)
		}
	}
	return found
}

// pausedOnRequest is a queue that would go on if nobody had asked it not to.
func pausedOnRequest(s Snapshot) *Notice {
	if len(s.Paused) == 0 {
		return nil
	}
	who := map[string]string{
		PauseAdmin.String(): "somebody paused it (rabbitonce pause)", PauseDrain.String(): "somebody drains the process (rabbitonce drain)",
		PausePreStop.String(): "its service is about to stop (GET /drain)",
	}
	first := s.Paused[0]
	meanwhile := "Requests under way end, and are recorded. Everything else stays in the queue, or goes to other replicas."
	if first.Why == PausePreStop.String() {
		meanwhile += " It goes on by itself when the service is back, or after 5 minutes."
	}
	return &Notice{
		What: who[first.Why], Meanwhile: meanwhile, Since: first.Since,
		Remedy: "Ask whoever did it. rabbitonce resume QUEUE lets it go on; so does a restart.",
	}
}

// Pending tells of a part that has not given an answer since the start of the process.
func (p Dependency) Pending() bool { return !p.Up && p.Problem == NotReachedYet }

func (p Dependency) said(n Notice) *Notice {
	n.Since = p.Since
	if !p.Pending() {
		n.Said = p.Problem
	}
	return &n
}

func storeAway(s Snapshot) *Notice {
	if s.Store.Up || s.GoesOnWithoutStore {
		return nil
	}
	if s.Store.Pending() {
		return s.Store.said(Notice{What: "the store (Redis) has not answered yet", Meanwhile: startsWhenAnswered, Remedy: "Nothing, if the process has just started. Otherwise look at Redis, and at REDIS_URL."})
	}
	return s.Store.said(Notice{
		What:      "the store (Redis) does not answer, or takes no writes",
		Meanwhile: "Nothing is sent to the service, since a message could be done twice. Nothing is lost: what was not done stays in the queue.",
		Remedy:    "Bring Redis back, or correct REDIS_URL and what belongs to it. Its own words often name the cause: password, permission, memory, a replica instead of the primary. No restart is needed.",
	})
}

func withoutStore(s Snapshot) *Notice {
	if s.Store.Up || s.Store.Pending() || !s.GoesOnWithoutStore {
		return nil
	}
	return s.Store.said(Notice{
		What:      "the store (Redis) does not answer, and the queue goes on without it",
		Meanwhile: "Messages are sent to the service without a look at what was done before: it may get the same message twice.",
		Remedy:    "Bring Redis back, or correct REDIS_URL. The queue goes on because DEDUP_ON_STORE_DOWN=forward or DEDUP_MODE=observe is set.",
	})
}

const startsWhenAnswered = "Consuming starts with its first answer."

func serviceAway(s Snapshot) *Notice {
	if s.Service.Up {
		return nil
	}
	if s.Service.Pending() {
		return s.Service.said(Notice{What: "its service has not answered yet", Meanwhile: startsWhenAnswered, Remedy: "Nothing, if the process has just started. Otherwise look at the service, and at FORWARD_URL."})
	}
	return s.Service.said(Notice{
		What:      "its service cannot be reached",
		Meanwhile: "Messages go back to the queue and wait there. No attempt is used up and nothing is dead-lettered.",
		Remedy:    "Look at the service and its log, then at FORWARD_URL and FORWARD_HEALTH_PATH. The queue goes on by itself within about 2 seconds of the service's first answer.",
	})
}

// notConsumed leaves out what only follows from a store or service that is away.
func notConsumed(s Snapshot) *Notice {
	c := s.Consumer
	othersAway := !s.Service.Up || !s.Store.Up && !s.GoesOnWithoutStore
	switch {
	case c.Up, len(s.Paused) > 0, othersAway && (c.Pending() || c.Why == broker.EndServiceDown.String()):
		return nil
	case c.Pending():
		return c.said(Notice{What: "the broker has not answered yet", Meanwhile: startsWhenAnswered, Remedy: "Nothing, if the process has just started. Otherwise look at RabbitMQ, and at RABBITMQ_URL."})
	}
	reason := broker.DescribeEndReason(c.Why)
	return c.said(Notice{What: reason.What, Remedy: reason.Remedy, Meanwhile: "Messages wait in the queue. rabbitonce tries again every few seconds, for ever, over all hosts of RABBITMQ_URL."})
}

func brakeOn(s Snapshot) *Notice {
	b := s.Brake
	if b == nil {
		return nil
	}
	return &Notice{
		What:      "the brake is on: messages in a row did not end done",
		Meanwhile: "One message at a time is tried, with pauses of up to 5 minutes, so that a wrong setting does not empty the queue into the dead letters. The first one that ends done takes the brake off.",
		Remedy:    answer.Sentence(b.Hint) + " Once that is repaired, rabbitonce resume QUEUE tries the next message at once. If only these messages are to blame and may go to the dead letters, set FORWARD_BRAKE_AFTER=0 and restart.",
		Said:      fmt.Sprintf("%d in a row; the last: %s; the next is not tried before %s", b.InARow, b.Last, Clock(b.Next)),
		Since:     b.Since,
	}
}

func lettersStuck(s Snapshot) *Notice {
	if s.DeadLetters.Up {
		return nil
	}
	return s.DeadLetters.said(Notice{
		What:      "dead letters cannot be published",
		Meanwhile: "Messages that should be dead-lettered wait here. Others go on, until those that wait fill the prefetch.",
		Remedy:    "The broker's own words say what it refuses: a dead-letter queue that is missing or full, a permission, or an alarm (memory, disk).",
	})
}

func waitsStuck(s Snapshot) *Notice {
	if s.WaitQueues.Up {
		return nil
	}
	return s.WaitQueues.said(Notice{
		What:      "messages cannot be moved to wait queues",
		Meanwhile: "Messages that wait for their next attempt wait here, and take up room of the prefetch. Nothing is lost.",
		Remedy:    "The broker's own words say what it refuses: a permission, a limit, or an alarm (memory, disk).",
	})
}

func someUnrecorded(s Snapshot) *Notice {
	if s.Recent.Sums[TallyUnrecorded] == 0 {
		return nil
	}
	return &Notice{
		What:      "messages done in the last 15 minutes could not be recorded",
		Meanwhile: "They are done and acknowledged. A copy of one of them would be done a second time.",
		Remedy:    "Look at Redis: it was away or slow. The log names the messages.",
	}
}

func unclaimable(s Snapshot) *Notice {
	if s.Unclaimable == 0 {
		return nil
	}
	return &Notice{
		What:      "messages cannot be claimed",
		Meanwhile: "Their keys in Redis hold what another program wrote. They are tried again every 30 seconds, for ever. Others go on.",
		Remedy:    "rabbitonce inspect QUEUE lists them. Find out who writes there, a second program with the same DEDUP_PREFIX perhaps, then delete the keys.",
	}
}

// longRequest is how long a request takes that others should not have to wait for unseen.
const longRequest = 30 * time.Second

// requestsHang is a queue whose messages wait for a service that has taken requests and ends none.
func requestsHang(s Snapshot) *Notice {
	if s.Oldest == nil || time.Since(*s.Oldest) < longRequest || s.Waiting == 0 || s.Recent.Rates[TallyDone] > 0 {
		return nil
	}
	return &Notice{
		What:      "the service takes requests and does not answer them",
		Meanwhile: "The others wait for a place. Each request ends after FORWARD_TIMEOUT at the latest; then nobody knows whether its work was done.",
		Remedy:    "Look at the service: a lock, a full pool, its database. rabbitonce inspect QUEUE lists the requests under way. If the work takes that long, FORWARD_CONCURRENCY lets more of it go on at once.",
		Since:     *s.Oldest,
	}
}

// noneDone is a queue in which messages are tried again and none ends done.
func noneDone(s Snapshot) *Notice {
	if s.Brake != nil || s.Retrying == 0 || s.Recent.Rates[TallyDone] > 0 {
		return nil
	}
	return &Notice{
		What:      "nothing was done in the last minute, and messages wait for their next attempt",
		Meanwhile: "Each is tried again on its own, later and later.",
		Remedy:    "rabbitonce inspect QUEUE lists them, each with the reason. Where the service answered with an error or \u201cnot now\u201d (5xx, 429, 503), look at its log. Where a request may still be at work, its replica was killed: that goes on by itself.",
	}
}

func newLetters(s Snapshot) *Notice {
	if s.Recent.Sums[TallyDeadLetters] == 0 {
		return nil
	}
	conflicts := ""
	if s.Reasons[dedup.ReasonConflict.String()] > 0 {
		conflicts = " Where it is conflict, publish the message under a new ID instead: put back, it is refused again."
	}
	n := Notice{
		What:      "messages went to the dead letters in the last 15 minutes",
		Meanwhile: "They are kept whole in the dead-letter queue, each with the reason, and can be put back.",
		Remedy:    "rabbitonce redrive QUEUE --dry-run lists them with their reasons. Repair the cause, then put them back with rabbitonce redrive QUEUE. Where the reason is unknown-outcome, ask the service first whether the work was done." + conflicts,
	}
	if s.DeadLetterQueue == "" {
		n.Meanwhile = "The broker has them where the queue's dead-letter exchange leads (DEADLETTER_MODE=reject). Where no queue took them from there, it has dropped them."
		n.Remedy = "rabbitonce inspect QUEUE lists them with their reasons. Look whether a queue is bound to that exchange. Repair the cause, then put them back with rabbitonce redrive QUEUE --from and the name of that queue."
	}
	return &n
}

func hinted(s Snapshot) *Notice {
	if s.Hint == "" {
		return nil
	}
	return &Notice{What: "the service's answers suggest a setting", Meanwhile: "Messages go on as they are.", Remedy: answer.Sentence(s.Hint)}
}
