package flow

import (
	"time"

	"rabbitonce/forward"
	"rabbitonce/proxy/internal/request/brake"
)

// exemptionTime ends an exemption that no success has ended, in case the operator was wrong and the service is broken.
const exemptionTime = 15 * time.Minute

// exemption keeps one kind of failure from counting towards the brake. It begins when an operator releases the brake,
// and so declares that the messages are at fault and not the service.
type exemption struct {
	example Failure // the last failure before the release
	until   time.Time
}

// covers reports whether the exemption is still in force and f is like its example. All rejections count as alike,
// because one run of bad messages can get several statuses.
func (e *exemption) covers(f Failure) bool {
	inForce := time.Now().Before(e.until)
	sameKind := f.Reason == e.example.Reason && f.Outcome == e.example.Outcome
	statusMatches := f.Status == e.example.Status || f.Outcome == forward.Reject
	return inForce && sameKind && statusMatches
}

// ReleaseBrake turns the brake off, if it is on. Failures like the last one then pass at full speed, until a message
// succeeds or 15 minutes are over.
func (l *Limiter) ReleaseBrake() {
	last, released := l.throttle.releaseBrake()
	if released {
		l.opts.Log.Warn("the brake was released on request: failures like the last one pass until a message succeeds",
			"last", last.String(), "at_most", exemptionTime.String(),
			"hint", "these messages can now become dead letters at full speed: if the service is at fault, pause the queue")
	}
}

// releaseBrake turns the brake off, and exempts failures like the last one, which it returns. released is false if the
// brake was off already.
func (t *throttle) releaseBrake() (last Failure, released bool) {
	t.mu.Lock()
	defer t.mu.Unlock()

	if t.brake.Level() == brake.Off {
		return Failure{}, false
	}

	last = t.lastFailure
	t.brake.Release()
	t.exemption = &exemption{example: last, until: time.Now().Add(exemptionTime)}

	t.restartRampLocked()
	t.grantLocked()
	return last, true
}
