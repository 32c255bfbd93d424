package check

import (
	"context"
	"slices"
)

const longerTimeoutRemedy = "run check again with a longer --timeout"

// warnOfTimeout reports what was left out because the time of ctx is over. With many queues, every other check may
// have ended before.
func warnOfTimeout(ctx context.Context, subject findingSubject, leftOut string) finding {
	<-ctx.Done() // a socket can time out before ctx has a cause

	warning := subject.warn(leftOut+": "+context.Cause(ctx).Error(), longerTimeoutRemedy)
	warning.asksForTime = true
	return warning
}

// reportCutOff replaces the errors that followed the end of ctx with one failure. The end closes the connection to the
// broker, so those errors would blame the network.
func reportCutOff(ctx context.Context, subject findingSubject, findings []finding) []finding {
	if ctx.Err() == nil && !isTimedOut(ctx) {
		return findings
	}
	<-ctx.Done() // a socket can time out before ctx has a cause

	if !isTimedOut(ctx) { // interrupted
		return append(findings, subject.failWith(context.Cause(ctx)))
	}

	deadline, _ := ctx.Deadline()
	findings = slices.DeleteFunc(findings, func(f finding) bool { return !f.madeAt.Before(deadline) })
	return append(findings, subject.fail("not all were checked: "+context.Cause(ctx).Error(),
		"many queues or a busy broker take longer, so "+longerTimeoutRemedy))
}
