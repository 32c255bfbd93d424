package status

import (
	"strings"

	"rabbitonce/proxy/internal/base/remedy"
	"rabbitonce/proxy/internal/request/repeat"
)

// resentInDoubt returns a notice if messages are sent again although their work may be done. rabbitonce cannot see
// whether an inbox makes that harmless. One repeat comes with many a restart of the service, so only a second warns.
// A slow resend after a search warns at once: a service that needs a search has no inbox.
func resentInDoubt(s *Snapshot) *Notice {
	repeats := s.Repeats
	if repeats.Last.IsZero() {
		return nil
	}

	advice := remedy.Prose(repeats.Advice())
	if repeats.Has(repeat.Connection) {
		advice += s.healthPathAdvice()
	}

	var details []string
	for _, ending := range repeats.Endings {
		details = append(details, ending.String())
	}
	details = append(details, "the last repeat was scheduled or sent at "+Clock(repeats.Last))

	notice := &Notice{
		What:      "messages are sent again after unknown outcomes",
		Meanwhile: "The service may do their work each time. This notice ends 15 minutes after the last repeat.",
		Advice: advice + " Unless the service stores each Idempotency-Key, " +
			`search the log for "is unknown", and check those IDs in the service.`,
		Said: strings.Join(details, "; "),
	}

	switch {
	case repeats.Has(repeat.SlowResend):
		notice.Meanwhile = "Work may have been done twice. The search did not find it, but both requests may have waited " +
			"for the same lock. This notice ends 15 minutes after the last repeat."
		notice.Advice = advice
	case !repeats.Again:
		notice.Severity = SeverityInfo
	}
	return notice
}
