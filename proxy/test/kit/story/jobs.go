package story

import (
	"fmt"
	"path"
	"strings"

	"rabbitonce/proxy/test/kit/world"
)

// WithJobs has the default times: a job that never reports falls silent after silentAt, and records are polled every 10 s.
var WithJobs = world.Options{Environ: []string{world.LongWork, "FORWARD_CONCURRENCY=8", "FORWARD_BRAKE_AFTER=0", "LOG_LEVEL=debug"}}

// WithOneJobSlot runs one job at a time, which may stay silent for an hour.
var WithOneJobSlot = world.Options{Environ: []string{world.LongWork, "FORWARD_WORK_CONCURRENCY=1", "FORWARD_SILENCE=1h"}}

// WorkQueue holds the copies of running jobs.
const WorkQueue = world.Queue + ".work"

// WantJobsSettled wants all queues empty, these dead letters, and no job's secret in the log.
func WantJobsSettled(w *world.World, deadLetters ...string) {
	w.WantFinished(deadLetters...)
	log := fmt.Sprint(w.Logs())
	for _, r := range w.Requests() {
		if url := r.Header.Get("Delivery-Report"); url != "" {
			w.Want("the log shows the report URL of "+r.ID, strings.Contains(log, path.Base(url)), false)
		}
	}
}
