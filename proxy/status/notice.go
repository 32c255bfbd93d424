package status

import (
	"cmp"
	"strings"
	"time"

	"rabbitonce/proxy/internal/base/remedy"
)

// Severity is how much a condition affects a queue. Higher is worse.
type Severity uint8

const (
	SeverityOK Severity = iota
	SeverityInfo
	SeverityWarning // the queue is consumed, but needs attention
	SeveritySlowed
	SeverityStopped
)

func (s Severity) String() string {
	return [...]string{"ok", "info", "warning", "slowed", "stopped"}[s]
}

// Snapshot is everything known about one queue and its process at one moment.
type Snapshot struct {
	Status `json:"-"` // never encoded; Queue has fields of the same names
	Queue
	Recent   Recent
	Failures []RecentFailure // latest first
	Vhost    string
	Ordered  bool
	Replicas []Replica // nil unless they were read for the page

	HasHealthPath bool
}

// Notice explains a condition of a queue to an operator who does not know rabbitonce. The page, `inspect QUEUE` and
// `check` show it while the condition lasts, and the worst one from SeverityWarning up is the page's headline. The page
// adds its own notices of publishing and the outbox.
//
// Notices are derived from a Snapshot, and are not in /status, which has the facts behind them. The part that finds a
// problem writes its log line and metric. Package warning says where all other warnings appear.
type Notice struct {
	Name      string    `json:"name"`
	Severity  Severity  `json:"-"`
	What      string    `json:"what"`              // a clause that can follow "orders: "
	Cause     string    `json:"-"`                 // a clause too; set when What is only a symptom and the cause is known
	Meanwhile string    `json:"meanwhile"`         // what happens to the messages
	Remedy    string    `json:"remedy"`            // what to do; QUEUE stands for the queue's name
	Command   string    `json:"command,omitempty"` // a shell command that the remedy introduces
	Said      string    `json:"said,omitempty"`    // the error from the broker, the store or the service
	Since     time.Time `json:"since,omitzero"`

	// Advice is Remedy with its commands marked. A condition that has commands sets only Advice.
	Advice remedy.Text `json:"-"`
}

// RemedyFor returns the remedy with the queue's name, quoted for a shell, in its commands.
func (n Notice) RemedyFor(queue string) string {
	return strings.TrimSpace(n.AdviceFor(queue).String())
}

// AdviceFor is RemedyFor with the commands marked.
func (n Notice) AdviceFor(queue string) remedy.Text {
	advice := remedy.Restore(n.Remedy, n.Advice, deadLetterAdvice()).ForQueue(queue)
	if n.Command != "" {
		advice += " " + remedy.Shell(n.Command)
	}
	return advice
}

// Condition is one way in which a queue does not work normally.
type Condition struct {
	Name     string                 // equal to the label `why` of queue_paused, where there is one
	severity Severity               // unless the notice has its own
	detect   func(Snapshot) *Notice // returns nil if the queue is not in this condition
}

// ConditionBroker names the condition of a queue that has no consumer because of the broker.
const ConditionBroker = "broker"

// Conditions lists all conditions, causes before their effects.
func Conditions() []Condition {
	return append(holds(), []Condition{
		{ConditionBroker, SeverityStopped, consumerDown},
		{"broker-alarm", SeveritySlowed, alarmHoldsRetries},
		{"brake", SeveritySlowed, brakeOn},
		{"memory", SeveritySlowed, memoryShort},
		{"bindings", SeverityWarning, bindingFails},
		{"wrong-binding", SeverityWarning, bindingIsWrong},
		{"replies", SeverityWarning, repliesFail},
		{"own-queue-down", SeverityWarning, ownQueuesDown},
		{"kept-by-lost-consumer", SeverityWarning, lostConsumerKeepsMessages},
		{"dead-letter-publishing", SeverityWarning, deadLetterPublishingDown},
		{"wait-queue-publishing", SeverityWarning, waitQueuePublishingDown},
		{"work-queue", SeverityWarning, workQueueDown},
		{"table-unreadable", SeverityWarning, tableDown},
		{"table-transaction", SeverityWarning, longTransaction},
		{"search", SeverityWarning, searchUntrusted},
		{"without-store", SeverityWarning, forwardingWithoutStore},
		{"store-loss", SeverityWarning, storeLostRecords},
		{"suspicious-answers", SeverityWarning, suspiciousAnswers},
		{"unrecorded", SeverityWarning, unrecordedResults},
		{"unclaimable", SeverityWarning, unclaimableMessages},
		{"set-aside", SeverityWarning, setAsideMessages},
		{"unlisted-2xx", SeverityWarning, unlistedAnswers},
		{"hanging", SeverityWarning, hangingRequests},
		{"slow-failures", SeverityWarning, slowFailures},
		{"slow-store", SeverityWarning, storeLimitsSpeed},
		{"waiting", SeverityWarning, onlyRetries},
		{"failing", SeverityWarning, mostRequestsFail},
		{"late", SeverityWarning, workIsLate},
		{"not-moving", SeverityStopped, notMoving},
		{"falling-behind", SeverityWarning, fallingBehind},
		{"expired-calls", SeverityWarning, callsExpire},
		{"shared-id", SeverityWarning, sharedIDs},
		{ConditionDeadLetters, SeverityWarning, deadLetters},
		{"other-consumers", SeverityWarning, otherConsumers},
		{"duplicates", SeverityWarning, onlyDuplicates},
		{"missing-id", SeverityWarning, missingIDObserved},
		{"repeated", SeverityWarning, repeatedAfterTakeover},
		{ConditionMissingIDChosen, SeverityInfo, missingIDChosen},
		{"hint", SeverityInfo, settingHint},
	}...)
}

// Notices returns a notice for each condition that the queue is in, in the order of Conditions.
func Notices(s Snapshot) []Notice {
	if s.State == StateDraining {
		return nil // dependencies are expected to go down during a shutdown
	}

	var notices []Notice
	for _, condition := range Conditions() {
		notice := condition.detect(s)
		if notice == nil {
			continue
		}
		notice.Name = condition.Name
		notice.Severity = cmp.Or(notice.Severity, condition.severity)
		notice.Advice = cmp.Or(notice.Advice, remedy.Prose(notice.Remedy))
		notice.Remedy = notice.Advice.String()

		// The notices of a stopped queue say that messages wait in it, which is untrue if the queue is missing.
		// The broker's notice has its own text for that case.
		if condition.severity == SeverityStopped && condition.Name != ConditionBroker && s.queueIsMissing() {
			notice.Meanwhile = "The queue does not exist. " +
				"Any messages that it had are gone, and those published to it now are lost."
		}
		notices = append(notices, *notice)
	}
	return notices
}

// Clock formats a time of day in UTC, the zone of the log.
func Clock(t time.Time) string { return t.UTC().Format("15:04:05 UTC") }
