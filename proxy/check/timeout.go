package check

import "context"

// warnOfTimeout reports what was left out because the time of ctx is over. With many queues, every other check may
// have ended before.
func warnOfTimeout(ctx context.Context, subject findingSubject, leftOut string) finding {
	<-ctx.Done() // a socket can time out before ctx has a cause

	warning := subject.warn(leftOut+": "+context.Cause(ctx).Error(), "run check again with a longer --timeout")
	warning.asksForTime = true
	return warning
}
