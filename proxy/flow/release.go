package flow

import (
	"time"

	"rabbitonce/forward"
)

// releaseTime ends a release that no success has ended, in case the operator was wrong and the service is broken.
const releaseTime = 15 * time.Minute

// release is an operator's word that the messages are at fault. Failures like the one that the operator saw do not count meanwhile.
type release struct {
	like  Failure
	until time.Time
}

// covers treats all rejections as alike, because one run of bad messages can get several statuses.
func (r *release) covers(f Failure) bool {
	return time.Now().Before(r.until) && f.Reason == r.like.Reason && f.Outcome == r.like.Outcome &&
		(f.Status == r.like.Status || f.Outcome == forward.Reject)
}

// ReleaseBrake turns the brake off, if it is on. Failures like the last one then pass at full speed, until a message succeeds or
// 15 minutes are over.
func (l *Limiter) ReleaseBrake() {
	if last, ok := l.throttle.releaseBrake(); ok {
		l.opts.Log.Warn("the brake was released on request: failures like the last one pass until a message succeeds",
			"last", last.String(), "at_most", releaseTime.String())
	}
}

func (t *throttle) releaseBrake() (last Failure, released bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.brake == nil {
		return Failure{}, false
	}
	last = t.brake.last
	t.run = run{released: &release{like: last, until: time.Now().Add(releaseTime)}}
	t.restartRampLocked()
	t.grantLocked()
	return last, true
}
