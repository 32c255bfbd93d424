package retrynow_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"rabbitonce/proxy/admin/retrynow"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/world"
)

// longWaits makes the first retry wait as long as the last does by default, and keeps the brake out of the way.
var longWaits = []string{"RETRY_BACKOFF=10m", "FORWARD_BRAKE_AFTER=0", world.Fails500}

const longWaitQueue = world.Queue + ".wait.10m"

var (
	failed    = world.Reply{Status: http.StatusInternalServerError, Delay: 20 * time.Millisecond}
	deferred  = world.Reply{Status: http.StatusServiceUnavailable}
	scheduled = world.Reply{Status: http.StatusTooManyRequests, Header: http.Header{"Retry-After": {"1200"}}}
	unknown   = world.Reply{Drop: true}
	succeeded = world.Reply{Delay: 20 * time.Millisecond}
)

func withLongWaits(more ...string) world.Options {
	return world.Options{Environ: slices.Concat(longWaits, more)}
}

// retryNow runs the command, which must succeed.
func retryNow(t *testing.T, w *world.World) *retrynow.Report {
	t.Helper()
	report, err := w.RetryNow(t.Context(), retrynow.Options{})
	must.Succeed(t, err)
	return report
}

// counts lists the counts of a report that are not zero.
func counts(r *retrynow.Report) string {
	var parts []string
	for name, count := range map[string]int{
		"forward": r.BroughtForward, "deferred": r.Deferred, "unknown": r.UnknownOutcome,
		"others": r.Others, "unread": r.Unread, "replicas": r.Replicas,
	} {
		if count != 0 {
			parts = append(parts, fmt.Sprint(name, "=", count))
		}
	}

	slices.Sort(parts)
	return strings.Join(parts, " ")
}

// failOnce publishes messages whose first attempt fails, and lets them reach the place where they wait.
func failOnce(w *world.World, ids ...string) {
	for _, id := range ids {
		w.Script(id, failed, succeeded)
	}
	w.Publish(ids...)
	time.Sleep(10 * time.Second)
}

// wantDoneOnce wants exactly one success for each ID so far.
func wantDoneOnce(t *testing.T, w *world.World, ids ...string) {
	t.Helper()
	successes := map[string]int{}
	for _, r := range w.Requests() {
		if r.Status == http.StatusOK {
			successes[r.ID]++
		}
	}

	wrong := slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return successes[id] == 1 })
	if len(wrong) > 0 {
		t.Errorf("at %v, %d of %d messages have not succeeded exactly once, such as %s", w.Elapsed(), len(wrong), len(ids), wrong[0])
	}
}

// lastWait returns the time between the last two requests of an ID.
func lastWait(w *world.World, id string) time.Duration {
	requests := w.Requests(id)
	return requests[len(requests)-1].At.Sub(requests[len(requests)-2].At)
}
