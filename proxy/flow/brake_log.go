package flow

import (
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"rabbitonce/proxy/internal/request/brake"
	"rabbitonce/proxy/status"
)

// flapPeriod is how soon after its release a brake that comes on again is flapping, and how often that is logged.
const flapPeriod = time.Minute

// brakeLog logs when the brake comes on and goes off. In a partial outage, each stray success releases the brake for a
// few seconds. That is logged once in each flapPeriod, and not as a return to normal. It is safe for concurrent use.
type brakeLog struct {
	log     *slog.Logger
	service string

	// watching is set from when the brake comes on until it has stayed off. Otherwise a success needs no lock.
	watching atomic.Bool

	mu         sync.Mutex
	flapping   bool
	loggedAll  bool // the last warnings include that all messages are held
	cameOnAt   time.Time
	releasedAt time.Time
	flapLogged time.Time
	failed     int // since the last warning
	succeeded  int // since the last warning
}

// noteFailure counts a failure.
func (b *brakeLog) noteFailure() {
	if !b.watching.Load() {
		return
	}

	b.mu.Lock()
	defer b.mu.Unlock()

	b.failed++
}

// noteHoldsMore warns that the brake has come on, or now holds all messages.
func (b *brakeLog) noteHoldsMore(state *status.Brake) {
	holdsAll := state.Holds == brake.All.String()
	warning, failedPercent := b.chooseWarning(holdsAll)
	fields := []any{"in_a_row", state.InARow, "last", state.Last, "hint", state.Hint, "service", b.service}

	switch warning {
	case warnOfRetries:
		b.log.Warn("too many messages failed in a row: holding retries, but not new messages, until one succeeds", fields...)
	case warnOfAll:
		b.log.Warn("too many messages failed in a row: processing one at a time until one succeeds", fields...)
	case warnOfFlapping:
		fields = append(fields, "failed", fmt.Sprint(failedPercent, "%"))
		b.log.Warn("the brake keeps coming on and going off", fields...)
	}
}

type brakeWarning uint8

const (
	noWarning brakeWarning = iota
	warnOfRetries
	warnOfAll
	warnOfFlapping
)

// chooseWarning notes that the brake holds more. failedPercent is the share of failures since the last warning.
func (b *brakeLog) chooseWarning(holdsAll bool) (warning brakeWarning, failedPercent int) {
	b.mu.Lock()
	defer b.mu.Unlock()

	b.watching.Store(true)
	b.cameOnAt = time.Now()
	b.flapping = time.Since(b.releasedAt) < flapPeriod

	switch {
	case holdsAll && (!b.flapping || !b.loggedAll):
		warning = warnOfAll
		b.loggedAll = true
	case !b.flapping:
		warning = warnOfRetries
		b.loggedAll = false
	case time.Since(b.flapLogged) >= flapPeriod:
		warning = warnOfFlapping
		b.flapLogged = time.Now()
	default:
		return noWarning, 0
	}

	failedPercent = 100 * b.failed / max(b.failed+b.succeeded, 1)
	b.failed = 0
	b.succeeded = 0
	return warning, failedPercent
}

// noteSuccess counts a success, which may have released the brake. After flapping, it logs the return to normal only
// when the brake has not come on for flapPeriod.
func (b *brakeLog) noteSuccess(released bool) {
	if !released && !b.watching.Load() {
		return
	}

	if b.isBackToNormal(released) {
		b.log.Info("a message succeeded: back to normal speed")
	}
}

func (b *brakeLog) isBackToNormal(released bool) bool {
	b.mu.Lock()
	defer b.mu.Unlock()

	b.succeeded++
	if released {
		b.releasedAt = time.Now()
	}

	if b.flapping && time.Since(b.cameOnAt) < flapPeriod {
		return false
	}

	wasFlapping := b.flapping
	b.flapping = false
	b.watching.Store(time.Since(b.releasedAt) < flapPeriod)
	return released || wasFlapping
}
