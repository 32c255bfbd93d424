// Package hint names the likely cause of a failed request, and the setting to check. A hint leads with the likeliest
// remedy, and leaves out those that the settings or the answer rule out.
//
// table.go has the hints for the brake's notice and for check, reason.go the remedies that dead letters carry too, and
// unknown.go those that prevent unknown outcomes.
package hint

import (
	"net/http"
	"time"

	"rabbitonce/forward"
)

// Setup is what is known besides the answer. The zero value rules nothing out.
type Setup struct {
	Target        string // FORWARD_URL, without secrets
	HasHealthPath bool
	HasLogin      bool
	HasLongWork   bool
	HasBatches    bool
	HasWorked     bool // a message has succeeded with these settings
	HasSpokenHTTP bool // the port has answered in HTTP
	IsDryRequest  bool // check has sent the request, with a sample

	StatusDone forward.Statuses

	// Retry500 is the setting that retries a 500, or "" where that is no advice.
	Retry500 string

	IsDoubtfulRejection func(forward.Result) bool // see forward.Config; may be nil

	// For ForUnknown:
	Timeout time.Duration
	Lease   time.Duration
	Grace   time.Duration // SHUTDOWN_GRACE
	Load    Load          // of the service's address
}

// NewSetup returns what the settings of a queue say. target is FORWARD_URL without secrets.
func NewSetup(cfg *forward.Config, target string) Setup {
	return Setup{
		Target:              target,
		HasHealthPath:       cfg.HealthPath != "",
		HasLogin:            cfg.Login != nil,
		HasLongWork:         cfg.LongWork(),
		HasBatches:          cfg.Batches(),
		StatusDone:          cfg.StatusDone,
		Retry500:            settingThatRetries500(cfg),
		IsDoubtfulRejection: cfg.IsDoubtfulRejection,
		Timeout:             cfg.Timeout,
	}
}

// For returns the hint for a request that was sent and failed.
func (s Setup) For(result forward.Result) string {
	hint := first(s.table(result))

	switch {
	case s.IsDoubtfulRejection != nil && s.IsDoubtfulRejection(result):
		return "the messages are probably invalid: FORWARD_STATUS_REJECT lists this answer, and the response shows why " +
			"the service refuses them. If they are valid: " + hint
	case s.HasWorked && result.Status == http.StatusForbidden && result.Outcome == forward.Fail:
		return hint + ". If 403 is how the service refuses an invalid message, list it as a rejection and nowhere else, " +
			"as in FORWARD_STATUS_REJECT=400,403,422. That replaces the list, so name all of your rejections"
	default:
		return hint
	}
}
