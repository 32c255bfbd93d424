package redrive

import (
	"errors"
	"math"
	"slices"
	"strings"

	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/republish"
)

const (
	// DefaultRate is the default of Options.Rate.
	DefaultRate = 100
	// minRate is one message in five minutes: the broker closes a channel that holds a delivery for half an hour.
	minRate = 1.0 / 300
)

// Options select dead letters and say what to do with them.
type Options struct {
	From    string   // overrides DEADLETTER_QUEUE
	Reasons listFlag // empty selects all
	IDs     listFlag // empty selects all, including messages without an ID
	Limit   int      // 0 is unlimited
	Rate    float64  // messages per second; 0 is unlimited and does not keep the order
	DryRun  bool
	Delete  bool
	Body    string // the first 12 digits of the body's SHA-256; empty selects all
}

// Validate returns a UsageError for the first invalid option.
func (o *Options) Validate(syntax answer.Syntax) error {
	for _, reason := range o.Reasons {
		if known := republish.RedriveReasons(); !slices.Contains(known, reason) {
			return answer.Usagef("%sreason: there is no reason %q: %s", syntax.Prefix, reason, strings.Join(known, ", "))
		}
	}
	switch {
	case o.Delete && len(o.IDs) == 0:
		return answer.Usagef("%[1]sdelete cannot be undone: select the dead letters with %[1]sid", syntax.Prefix)
	case o.Body != "" && !digestPattern.MatchString(o.Body):
		return answer.Usagef("%sbody: %q is not the first 12 digits of a SHA-256, in lower case", syntax.Prefix, o.Body)
	case o.Limit < 0:
		return answer.Usagef("%slimit: %d is less than 0", syntax.Prefix, o.Limit)
	case math.IsNaN(o.Rate) || math.IsInf(o.Rate, 0) || o.Rate != 0 && o.Rate < minRate:
		return answer.Usagef("%srate: %v is out of range: use at least %v per second, or 0", syntax.Prefix, o.Rate, minRate)
	}
	return nil
}

func (o *Options) selects(l republish.DeadLetter) bool {
	reasonMatches := len(o.Reasons) == 0 || slices.Contains(o.Reasons, l.Reason)
	idMatches := len(o.IDs) == 0 || l.ID != "" && slices.Contains(o.IDs, l.ID)
	return reasonMatches && idMatches && (o.Body == "" || o.Body == digest(l))
}

// listFlag is a repeatable flag with a comma-separated list. A comma within an entry is written \,.
type listFlag []string

func (l *listFlag) String() string { return strings.Join(*l, ",") }

// Set implements flag.Value.
func (l *listFlag) Set(text string) error {
	const escaped = "\x00" // cannot occur in a command-line argument
	for part := range strings.SplitSeq(strings.ReplaceAll(text, `\,`, escaped), ",") {
		if part == "" {
			return errors.New("an entry of the list is empty")
		}
		*l = append(*l, strings.ReplaceAll(part, escaped, ","))
	}
	return nil
}
