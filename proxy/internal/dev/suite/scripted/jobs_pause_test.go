package scripted

import (
	"testing"
	"time"

	"rabbitonce/proxy/internal/dev/kit/must"
	"rabbitonce/proxy/internal/dev/kit/world"
	"rabbitonce/proxy/internal/replicas"
)

func TestJobsReportWhileAllReplicasArePaused(t *testing.T) {
	world.Run(t, withJobs, func(t *testing.T, w *world.World) {
		w.Script("done", world.Accept)
		w.Script("failed", world.Accept, world.Reply{})
		w.Start("first")
		w.Publish("done", "failed")
		w.Until(time.Minute)

		_, err := w.Operator().Pause(t.Context(), replicas.PauseOptions{Force: true})
		must.Succeed(t, err)

		w.Until(2 * time.Minute)
		w.Job("done", 1).WantReport("done", 204)
		w.Job("failed", 1).WantReport("fail", 204)
		w.Until(4 * time.Minute)
		w.Want("the requests until the resume", len(w.Requests()), 2)

		_, err = w.Operator().Resume(t.Context())
		must.Succeed(t, err)

		w.Until(5 * time.Minute)
		w.WantRequests("done #1 202", "failed #1 202", "failed #2 200")
		wantJobsSettled(w)
	})
}
