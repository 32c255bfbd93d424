package story

import (
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"strings"
	"time"

	"rabbitonce/proxy/status"
	"rabbitonce/proxy/status/page"
	"rabbitonce/proxy/test/kit/world"
)

// MovedToWaitQueues counts the deliveries that were moved to a wait queue.
const MovedToWaitQueues = `rabbitonce_deliveries_total{outcome="parked"}`

// ReturnedToTheQueue counts the deliveries that were given back to the broker.
const ReturnedToTheQueue = `rabbitonce_deliveries_total{outcome="returned"}`

// DoneDeliveries counts the deliveries that succeeded.
const DoneDeliveries = `rabbitonce_deliveries_total{outcome="done"}`

// UnknownOutcomes counts the requests whose outcome is unknown.
const UnknownOutcomes = `rabbitonce_request_seconds_count{outcome="unknown"}`

// RetryLine is logged for a failed attempt.
const RetryLine = "an attempt failed and will be retried"

// SkippedInARow is part of the notice of a replay.
const SkippedInARow = "messages in a row were skipped as duplicates"

// MayHaveDropped is part of the notice that follows a stop under a TTL or length limit.
const MayHaveDropped = "the broker may have dropped messages"

// NoticeEnded is logged at the end of every notice.
const NoticeEnded = "a notice has ended"

// NoticeRound is the time within which the log has a notice.
const NoticeRound = 5 * time.Second

// NoticeDebounce is the time within which the log has the end of a notice.
const NoticeDebounce = time.Minute + NoticeRound

// StartSettled starts a replica, and lets 40 seconds pass.
func StartSettled(w *world.World, name string, settings ...string) *world.Replica {
	r := w.Start(name, settings...)
	time.Sleep(40 * time.Second)
	return r
}

// StatusPageOf returns the HTML of a replica's status page.
func StatusPageOf(r *world.Replica) string {
	recorder := httptest.NewRecorder()
	page.Routes(r.PageSnapshots)["/"](recorder, httptest.NewRequest("GET", "/", nil))
	return recorder.Body.String()
}

// ShownNotice returns the first notice of this name that any queue has, or the zero value.
func ShownNotice(r *world.Replica, name string) status.Notice {
	_, queues := r.Snapshots()
	for _, queue := range queues {
		for _, notice := range queue.Notices() {
			if notice.Name == name {
				return notice
			}
		}
	}
	return status.Notice{}
}

// NoticesFrom returns the texts of a replica's notices of at least this severity.
func NoticesFrom(r *world.Replica, severity status.Severity) string {
	_, queues := r.PageSnapshots()

	var texts []string
	for _, n := range queues[0].Notices() {
		if n.Severity >= severity {
			texts = append(texts, n.What, n.Said)
		}
	}
	return strings.Join(texts, "\n")
}

// NoticesOnThePage returns the headline and the details of each notice of the first queue.
func NoticesOnThePage(r *world.Replica) (all []string) {
	_, queues := r.PageSnapshots()
	for _, n := range queues[0].Notices() {
		all = append(all, n.What+": "+n.Said)
	}
	return all
}

// NoticesText is [NoticesOnThePage] as one text.
func NoticesText(r *world.Replica) string { return strings.Join(NoticesOnThePage(r), "\n") }

// WarningsIn returns the warnings and errors of all replicas' logs.
func WarningsIn(w *world.World) (lines []string) {
	for _, line := range w.Logs() {
		if line.Level == "WARN" || line.Level == "ERROR" {
			lines = append(lines, line.String())
		}
	}
	return lines
}

// WantRiskReported wants the words in a warning of the log, and in the status.
func WantRiskReported(w *world.World, r *world.Replica, words string) {
	status, err := json.Marshal(r.Status())
	w.Want("the error of encoding the status", err, nil)
	w.WantText("the status", string(status), words)
	w.WantText("the warnings", fmt.Sprint(w.Logged("the broker can delete messages of this queue")), words)
}
