// Package hint names the likeliest cause of a failed request, and one safe step. The other causes belong on the page of
// the manual that the notice links to. A hint never advises changing a setting with which messages have succeeded.
//
// table.go has the hints for the brake's notice and for check, reason.go the remedies that dead letters carry too, and
// unknown.go those for the causes of unknown outcomes.
package hint

import (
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

	IsDoubtfulRejection func(forward.Result) bool // see forward.Config; may be nil

	// For ForUnknown:
	Timeout time.Duration
	Lease   time.Duration
	Load    Load // of the service's address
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
		IsDoubtfulRejection: cfg.IsDoubtfulRejection,
		Timeout:             cfg.Timeout,
	}
}

// For returns the hint for a request that was sent and failed.
func (s Setup) For(result forward.Result) string {
	if s.IsDoubtfulRejection != nil && s.IsDoubtfulRejection(result) {
		return "the messages are probably invalid: FORWARD_STATUS_REJECT lists this answer, and the response shows why"
	}
	return first(s.table(result))
}
