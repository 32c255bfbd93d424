package check

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/command/terminal"
	"rabbitonce/proxy/output/remedy"
)

// Report is the result of all checks.
type Report struct {
	Findings []finding `json:"findings"`
	Worst    level     `json:"worst"`
}

func newReport(findings []finding) Report {
	r := Report{Findings: findings}
	for _, f := range findings {
		r.Worst = max(r.Worst, f.Level)
	}
	return r
}

// String formats each finding as one line, with the levels, subjects and messages aligned in columns.
func (r Report) String() string {
	subjectWidth := 0
	for _, f := range r.Findings {
		subjectWidth = max(subjectWidth, len(f.Subject))
	}

	var out strings.Builder
	oneLine := strings.NewReplacer("\r", " ", "\n", " ")
	for _, f := range r.Findings {
		text := f.Message
		if f.Remedy != "" {
			text += ": " + f.Remedy
		}
		fmt.Fprintf(&out, "%-4s  %-*s  %s\n", f.Level, subjectWidth, f.Subject, oneLine.Replace(text.String()))
	}
	return out.String()
}

// level is the severity of a finding. A higher level is worse.
type level uint8

var levelNames = [...]string{
	levelOK:   "ok",
	levelInfo: "info",
	levelWarn: "warn",
	levelFail: "FAIL",
}

const (
	levelOK level = iota
	levelInfo
	levelWarn // works, but is risky
	levelFail // does not work
)

func (l level) String() string { return levelNames[l] }

// MarshalText returns the level in lower case.
func (l level) MarshalText() ([]byte, error) { return []byte(strings.ToLower(l.String())), nil }

// finding is one line of the report.
type finding struct {
	Level   level       `json:"level"`
	Subject string      `json:"subject"` // such as "queue orders"
	Message remedy.Text `json:"message"`
	Remedy  remedy.Text `json:"remedy,omitempty"`

	quotesProcess bool // Message has text of the running process, whose commands are not marked

	refusedUser string // the broker user that lacks a permission, if that is the finding

	timing *dryTiming // set in the verdict on a dry request that has succeeded

	madeAt time.Time // set if the finding can quote an error, for reportCutOff

	// For dropRepeats:
	headline          remedy.Text // Message without the error that it quotes
	ifOthersOn        string      // the finding matters only if this queue has consumers other than the replicas
	onlyReplicasOn    string      // the finding shows that this queue has no such consumers
	ifStoreAccepts    bool        // the finding matters only if the store accepts claims
	showsStoreAccepts bool        // the finding is that of acceptsClaims
	rewritesQueues    bool        // the remedy is a new value for all of QUEUES
	asksForTime       bool        // the finding warns that --timeout was too short
}

// advise returns the finding with a remedy that contains commands.
func (f finding) advise(advice remedy.Text) finding {
	f.Remedy = advice
	return f
}

// Row returns the finding with this --env-file in its commands.
func (f finding) Row(envFile string) terminal.Row {
	return terminal.Row{
		Level:     f.Level.String(),
		Subject:   f.Subject,
		Message:   f.Message.WithEnvFile(envFile),
		Remedy:    f.Remedy.WithEnvFile(envFile),
		Unwrapped: f.quotesProcess && f.Message != f.headline,
	}
}

// noRemedy is the remedy of a finding whose message says all that is known.
const noRemedy = ""

// findingSubject names what a finding is about, such as "queue orders". Its methods create a finding of each level.
type findingSubject string

func (s findingSubject) ok(format string, args ...any) finding {
	return s.newFinding(levelOK, fmt.Sprintf(format, args...), noRemedy)
}

func (s findingSubject) info(format remedy.Text, args ...any) finding {
	return s.newMarkedFinding(levelInfo, remedy.Sprintf(format, args...))
}

func (s findingSubject) warn(message, remedy string) finding {
	return s.newFinding(levelWarn, message, remedy)
}

func (s findingSubject) fail(message, remedy string) finding {
	return s.newFinding(levelFail, message, remedy)
}

// failWith returns a failure for an error whose text includes the remedy. If the broker has refused access, the finding
// also carries the user's name, so that checkBroker can print the command that grants the permissions.
func (s findingSubject) failWith(err error) finding {
	failure := s.newMarkedFinding(levelFail, remedy.OfError(err))
	if brokerErr, ok := errors.AsType[*broker.Error](err); ok && brokerErr.Refused != nil {
		failure.refusedUser = brokerErr.Refused.User
	}
	return failure
}

// newMarkedFinding returns a finding whose message includes the remedy.
func (s findingSubject) newMarkedFinding(severity level, message remedy.Text) finding {
	return finding{Level: severity, Subject: string(s), Message: message, madeAt: time.Now()}
}

func (s findingSubject) newFinding(severity level, message, advice string) finding {
	return finding{
		Level:   severity,
		Subject: string(s),
		Message: remedy.Prose(message),
		Remedy:  remedy.Prose(advice),
	}
}
