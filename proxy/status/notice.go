package status

import (
	"cmp"
	"log/slog"
	"slices"
	"time"

	"rabbitonce/dedup/claimtable"
	"rabbitonce/forward"
	"rabbitonce/proxy/output"
	"rabbitonce/proxy/output/remedy"
)

// Severity is how much a condition affects a queue. Higher is worse.
type Severity uint8

const (
	SeverityOK      Severity = iota
	SeverityInfo             // needs no action, and leaves the page green
	SeverityWarning          // the queue is consumed, but needs attention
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

	StoreRisks []claimtable.Warning `json:"-"` // the settings by which Redis forgets, if that repeats this queue's work

	Quotes forward.Quotes `json:"-"`
}

// OmitResponses removes the service's responses, which may hold payload. Only the admin API may show them.
func (s *Snapshot) OmitResponses() {
	s.Quotes = forward.Quotes{}
	for i := range s.Failures {
		s.Failures[i].Response = ""
	}
}

// Notice explains a condition of a queue to an operator who does not know rabbitonce. The page, `inspect QUEUE` and
// `check` show it while the condition lasts, and the worst one from SeverityWarning up is the page's headline.
//
// A notice says what happened, its likeliest cause and one safe step. Other causes and later steps belong on its Page.
//
// Notices are derived from a Snapshot, and are not in /status, which has the facts behind them. process/notices.go logs
// them and exports their metric. It logs each new What, so a count or a duration belongs in Said. Package warning says
// where all other warnings appear.
type Notice struct {
	Name      string      `json:"name"`
	Severity  Severity    `json:"-"`
	What      string      `json:"what"`              // a clause that can follow "orders: "
	Cause     string      `json:"-"`                 // a clause too; set when What is only a symptom and the cause is known
	Meanwhile string      `json:"meanwhile"`         // what happens to the messages
	Remedy    remedy.Text `json:"remedy"`            // what to do; QUEUE stands for the queue's name
	Command   string      `json:"command,omitempty"` // a shell command that the remedy introduces
	Said      string      `json:"said,omitempty"`    // the error from the broker, the store or the service
	Since     time.Time   `json:"since,omitzero"`
	Page      string      `json:"page,omitempty"` // of the manual: a URL, or a path in the documentation

	// Informational says that Severity is SeverityInfo, to a client of the admin API.
	Informational bool `json:"informational,omitempty"`

	expected bool // the queue is stopped, but by a pause or a start
}

// LogLevel returns the level of the notice's log line, which is a warning only if someone should act.
func (n Notice) LogLevel() slog.Level {
	if n.Severity < SeverityWarning || n.expected {
		return slog.LevelInfo
	}
	return slog.LevelWarn
}

// HoldsMessages reports whether the notice's condition stops or slows its queue. It also works on a decoded notice.
func (n Notice) HoldsMessages() bool {
	isHold := func(c Condition) bool { return c.Name == n.Name && c.severity >= SeveritySlowed }
	return !n.Informational && slices.ContainsFunc(Conditions, isHold)
}

// RemedyFor returns the remedy and Command, with the queue's name quoted for a shell.
func (n Notice) RemedyFor(queue string) remedy.Text {
	advice := n.Remedy.ForQueue(queue)
	if n.Command != "" {
		advice += " " + remedy.Shell(n.Command)
	}
	return advice
}

// Condition is one way in which a queue does not work normally.
type Condition struct {
	Name     string                  // equal to the label `why` of queue_paused, where there is one
	severity Severity                // unless the notice has its own
	detect   func(*Snapshot) *Notice // returns nil if the queue is not in this condition, and should then allocate nothing
	page     string                  // of the manual, below docs, unless the notice has its own; it quotes the headline
}

// ConditionBroker names the condition of a queue that has no consumer because of the broker.
const ConditionBroker = "broker"

// Conditions lists all conditions of a queue, causes before their effects.
var Conditions = slices.Concat(holds, []Condition{
	{ConditionBroker, SeverityStopped, consumerDown, "runbooks/RabbitonceQueueNotConsumed.md"},
	{"broker-alarm", SeveritySlowed, alarmHoldsRetries, "runbooks/RabbitonceWaitQueuesNotPublished.md"},
	{"brake", SeveritySlowed, brakeOn, "runbooks/RabbitonceBrakeOn.md"},
	{"memory", SeveritySlowed, memoryShort, "5-reference/sizing.md#large-messages"},
	{"login-refused", SeverityWarning, loginIsRefused, "5-reference/login.md#when-the-login-fails"},
	{"bindings", SeverityWarning, bindingFails, "runbooks/RabbitonceBindingFails.md"},
	{"wrong-binding", SeverityWarning, bindingIsWrong, "5-reference/rabbitmq.md#bindings"},
	{"replies", SeverityWarning, repliesFail, "runbooks/RabbitonceRepliesFail.md"},
	{"own-queue-down", SeverityWarning, ownQueuesDown, "runbooks/RabbitonceQueueDown.md"},
	{"kept-by-lost-consumer", SeverityWarning, lostConsumerKeepsMessages, "3-run/clusters.md#a-lost-node"},
	{"dead-letter-publishing", SeverityWarning, deadLetterPublishingDown, "runbooks/RabbitonceDeadLettersNotPublished.md"},
	{"wait-queue-publishing", SeverityWarning, waitQueuePublishingDown, "runbooks/RabbitonceWaitQueuesNotPublished.md"},
	{"work-queue", SeverityWarning, workQueueDown, "3-run/troubleshooting.md#it-is-slow"},
	{"table-unreadable", SeverityWarning, tableDown, "runbooks/RabbitonceTableUnreadable.md"},
	{"table-transaction", SeverityWarning, longTransaction, "3-run/troubleshooting.md#it-is-slow"},
	{"search", SeverityWarning, withUntested(searchUntrusted), "runbooks/RabbitonceSearchUntrusted.md"},
	{"search-unused", SeverityWarning, withUntested(searchFailsUnused), "runbooks/RabbitonceSearchBroken.md"},
	{"late-commit", SeverityWarning, awaitsLateCommit, "4-options/lookup.md#late-commits"},
	{"without-store", SeverityWarning, forwardingWithoutStore, "runbooks/RabbitonceStoreDown.md"},
	{"other-broker", SeverityWarning, otherBroker, "4-options/moving.md#replicas-on-two-brokers"},
	{"other-id", SeverityWarning, otherID, "2-adopt/conflicts.md#changing-the-id"},
	{"store-loss", SeverityWarning, storeLostRecords, "runbooks/RabbitonceStoreLostRecords.md"},
	{"unrecorded", SeverityWarning, unrecordedResults, "runbooks/RabbitonceUnrecorded.md"},
	{"unclaimable", SeverityWarning, unclaimableMessages, "runbooks/RabbitonceUnclaimable.md"},
	{"set-aside", SeverityWarning, setAsideMessages, "5-reference/sizing.md#large-messages"},
	{"unlisted-2xx", SeverityWarning, unlistedAnswers, "3-run/troubleshooting.md#requests-fail"},
	{"resent", SeverityWarning, slowResend, "runbooks/RabbitonceUnknownOutcomes.md#if-the-message-was-sent-again"},
	{"hanging", SeverityWarning, hangingRequests, "3-run/troubleshooting.md#it-is-slow"},
	{"slow-failures", SeverityWarning, slowFailures, "3-run/troubleshooting.md#it-is-slow"},
	{"slow-store", SeverityWarning, storeLimitsSpeed, "5-reference/sizing.md#a-slow-store"},
	{"missing-retries", SeverityWarning, retriesAreMissing, "runbooks/RabbitonceWorkLate.md#missing-retries"},
	{"waiting", SeverityWarning, onlyRetries, "3-run/troubleshooting.md#requests-fail"},
	{"failing", SeverityWarning, mostRequestsFail, "runbooks/RabbitonceMostRequestsFail.md"},
	{"late", SeverityWarning, workIsLate, "runbooks/RabbitonceWorkLate.md"},
	{"not-moving", SeverityStopped, notMoving, "runbooks/RabbitonceNotMoving.md"},
	{"falling-behind", SeverityWarning, fallingBehind, "runbooks/RabbitonceFallingBehind.md"},
	{"dropped", SeverityWarning, brokerMayHaveDropped, "3-run/troubleshooting.md#an-outage-has-outlasted-a-ttl"},
	{"unrouted-retries", SeverityWarning, retriesAreUnrouted, "5-reference/rabbitmq.md#your-dead-letter-exchange"},
	{"expired-calls", SeverityWarning, callsExpire, "5-reference/policies.md#calls-that-expire-before-they-are-sent"},
	{"shared-id", SeverityWarning, sharedIDs, "2-adopt/conflicts.md#conflicts"},
	{"empty-body", SeverityWarning, emptyBodySkipped, "5-reference/message-ids.md#empty-bodies"},
	{ConditionDeadLetters, SeverityWarning, deadLetters, "runbooks/RabbitonceDeadLetters.md"},
	{"other-consumers", SeverityWarning, otherConsumers, "runbooks/RabbitonceOtherConsumer.md"},
	{"duplicates", SeverityInfo, onlyDuplicates, "3-run/replays.md#if-the-replay-came-first"},
	{"missing-id", SeverityWarning, missingIDObserved, "5-reference/message-ids.md#missing-ids"},
	{"missing-id-chosen", SeverityInfo, missingIDChosen, "5-reference/message-ids.md#missing-ids"},
	{"hint", SeverityWarning, settingHint, "3-run/troubleshooting.md#requests-fail"},
	{"store-forgets", SeverityWarning, storeCanForget, "5-reference/stores.md#persistence-and-failover"},
})

// processConditions concern no queue.
var processConditions = []Condition{
	{"publishing", SeverityStopped, publishingDown, "4-options/publishing.md#answers"},
	{"outbox", SeverityWarning, outboxProblem, "runbooks/RabbitonceOutboxStuck.md"},
}

// ProcessNotices returns the notices of publishing and the outbox, causes before their effects.
func ProcessNotices(process Status) []Notice {
	if process.Publishing == nil && process.Outbox == nil {
		return nil
	}

	s := Snapshot{Status: process}
	return s.find(processConditions)
}

// Notices returns a notice for each condition that the queue is in, in the order of Conditions.
func (s *Snapshot) Notices() []Notice {
	if s.State == StateDraining {
		return nil // dependencies are expected to go down during a shutdown
	}
	return s.find(Conditions)
}

// find returns a notice for each of these conditions that applies.
func (s *Snapshot) find(candidates []Condition) []Notice {
	var notices []Notice
	for _, condition := range candidates {
		notice := condition.detect(s)
		if notice == nil {
			continue
		}
		notice.Name = condition.Name
		notice.Severity = cmp.Or(notice.Severity, condition.severity)
		notice.Informational = notice.Severity == SeverityInfo
		notice.Page = output.ManualAddress + "docs/" + cmp.Or(notice.Page, condition.page)

		messagesWait := notice.Severity >= SeveritySlowed
		if messagesWait && !s.queueIsMissing() {
			notice.Meanwhile += describeRetention(s.Drops.Retention)
		}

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

// quoting adds the service's answer to the error of a notice, which may be nil.
func quoting(answer string, notice *Notice) *Notice {
	if notice != nil && answer != "" {
		notice.Said += "; response: " + answer
	}
	return notice
}

// Clock formats a time of day in UTC, the zone of the log.
func Clock(t time.Time) string { return t.UTC().Format("15:04:05 UTC") }
