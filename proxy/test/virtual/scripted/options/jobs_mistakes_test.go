package options

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

func TestRefusedReportsAreLoggedAndCounted(t *testing.T) {
	world.Run(t, story.WithJobs, func(t *testing.T, w *world.World) {
		w.Handle(world.AcceptFirst)
		r := w.Start("first")
		w.Publish("a", "b")
		job := w.Job("a", 1)
		cut := job
		cut.URL = job.URL[:strings.LastIndex(job.URL, "/")+9]
		for range 3 {
			w.Want("a report by GET", job.Send(http.MethodGet, "done"), 405)
			job.WantReport("done/", 400)
			cut.WantReport("done", 404)
		}
		for _, cause := range []string{"method", "word", "url"} {
			w.WantLogged(1, "a report was refused", "level=WARN", "cause="+cause)
			r.WantMetric(`rabbitonce_reports_refused_total{cause="`+cause+`"}`, 3)
		}
		job.WantReport("done", 204)
		job.WantReport("working", 409)
		w.Job("b", 1).WantReport("fail", 204)
		w.Job("b", 1).WantReport("working", 410)
		for _, cause := range []string{"superseded", "expired"} {
			w.WantLogged(1, "a report was refused", "cause="+cause)
			r.WantMetric(`rabbitonce_reports_refused_total{cause="`+cause+`"}`, 1)
		}
		time.Sleep(time.Minute)
		story.WantJobsSettled(w)
	})
}

func TestAnAnswerThatContradictsItsReportIsWarnedOf(t *testing.T) {
	world.Run(t, story.WithJobs, func(t *testing.T, w *world.World) {
		const warning = "the service reported one outcome and answered another"
		other := w.Start("other")
		other.SetPaused(true)
		w.Start("first")
		statuses := map[string]int{"fail": 200, "done": 500, "reject": 422, "working": 200, "defer": 202}
		for word, status := range statuses {
			reply := world.Reply{Status: status, Delay: time.Second}
			if status == http.StatusAccepted {
				reply.Header = world.Accept.Header
			}
			w.Script(word, reply, world.Reply{})
			w.Publish(word)
			w.Job(word, 1).Via(other).WantReport(word, 204)
		}
		time.Sleep(time.Minute)
		w.WantLogged(2, warning, "level=WARN")
		w.WantLogged(1, warning, "id=fail", "reported=fail", "status=200")
		w.WantLogged(1, warning, "id=done", "reported=done", "status=500")
	})
}
