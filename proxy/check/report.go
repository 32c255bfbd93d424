package check

import (
	"errors"
	"fmt"
	"strings"

	"rabbitonce/proxy/broker"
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

// String formats each finding as one line.
func (r Report) String() string {
	width := 0
	for _, f := range r.Findings {
		width = max(width, len(f.Subject))
	}
	var b strings.Builder
	oneLine := strings.NewReplacer("\r", " ", "\n", " ")
	for _, f := range r.Findings {
		if f.Remedy != "" {
			f.Message += ": " + f.Remedy
		}
		fmt.Fprintf(&b, "%-4s  %-*s  %s\n", f.Level, width, f.Subject, oneLine.Replace(f.Message))
	}
	return b.String()
}

type level uint8

const (
	levelOK level = iota
	levelInfo
	levelWarn // works, but is risky
	levelFail // does not work
)

func (l level) String() string {
	return [...]string{levelOK: "ok", levelInfo: "info", levelWarn: "warn", levelFail: "FAIL"}[l]
}

// MarshalText returns the level in lower case.
func (l level) MarshalText() ([]byte, error) { return []byte(strings.ToLower(l.String())), nil }

type finding struct {
	Level   level  `json:"level"`
	Subject string `json:"subject"` // such as "queue orders"
	Message string `json:"message"`
	Remedy  string `json:"remedy,omitempty"`

	refusedUser string // the broker user that lacks a permission, if that is the finding
}

// about creates the findings of one subject.
type about string

func (a about) ok(format string, args ...any) finding {
	return finding{Level: levelOK, Subject: string(a), Message: fmt.Sprintf(format, args...)}
}

func (a about) info(format string, args ...any) finding {
	return finding{Level: levelInfo, Subject: string(a), Message: fmt.Sprintf(format, args...)}
}

func (a about) warn(message, remedy string) finding {
	return finding{Level: levelWarn, Subject: string(a), Message: message, Remedy: remedy}
}

func (a about) fail(message, remedy string) finding {
	return finding{Level: levelFail, Subject: string(a), Message: message, Remedy: remedy}
}

// failWith reports an error whose text includes the remedy.
func (a about) failWith(err error) finding {
	f := a.fail(err.Error(), "")
	if e, ok := errors.AsType[*broker.Error](err); ok && e.Refused != nil {
		f.refusedUser = e.Refused.User
	}
	return f
}
