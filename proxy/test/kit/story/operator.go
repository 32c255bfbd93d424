package story

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/output"
	"rabbitonce/proxy/pipeline/replicas"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/world"
)

// PauseRequest pauses the default queue through the admin API.
const PauseRequest = "POST /queues/orders/pause"

// PauseAndWait is answered when the requests in flight have ended.
const PauseAndWait = PauseRequest + "?wait=true"

// ResumeRequest ends the pause.
const ResumeRequest = "POST /queues/orders/resume"

// WantAnsweredAt wants a 200 from a request to the admin API, at this time since the world began.
func WantAnsweredAt(w *world.World, response world.Response, at string) {
	w.Want("the status of the admin API", response.Status, http.StatusOK)
	w.WantDuration("the time of its answer", response.At.Sub(w.Began), at)
}

// RunWithInput runs a command line, wants its exit code, and returns its notes followed by its output.
func RunWithInput(w *world.World, line, input string, code int, settings ...string) string {
	got := w.StartCommand(world.Call{Args: strings.Fields(line), Stdin: strings.NewReader(input), Environ: settings}).Wait()
	w.Want("the exit code of "+line+", after "+got.Stderr, got.Code, code)
	return got.Stderr + got.Stdout
}

// AllReplicas is a world with an operator.
type AllReplicas struct {
	*world.World
	T        *testing.T
	Operator *replicas.Operator
}

// Pause pauses all replicas, which must succeed.
func (w AllReplicas) Pause(options replicas.PauseOptions) *replicas.Report {
	w.T.Helper()
	report, err := w.Operator.Pause(w.T.Context(), options)
	must.Succeed(w.T, err)
	return report
}

// PauseTakes runs pause --wait, and wants it to take at least this long, and at most two rounds and a poll longer.
func (w AllReplicas) PauseTakes(least time.Duration) *replicas.Report {
	w.T.Helper()
	began := time.Now()
	report := w.Pause(replicas.PauseOptions{Wait: true, Timeout: time.Hour})
	least += 4 * time.Second // the rows settle before other consumers are counted
	if took := time.Since(began); took < least || took > least+5*time.Second {
		w.T.Errorf("the wait took %v, want about %v", took, least)
	}
	return report
}

// PauseFails wants a pause to fail with these parts in its error.
func (w AllReplicas) PauseFails(options replicas.PauseOptions, parts ...string) {
	w.T.Helper()
	_, err := w.Operator.Pause(w.T.Context(), options)
	w.WantText("the error", output.ErrText(err), parts...)
}

// Resume also waits until the replicas have worked for a while.
func (w AllReplicas) Resume() {
	w.T.Helper()
	err := w.Operator.Resume(w.T.Context())
	must.Succeed(w.T, err)
	time.Sleep(10 * time.Second)
}

// WantListed wants the hosts and states of all replicas, such as "first paused, second consuming".
func (w AllReplicas) WantListed(want string) {
	w.T.Helper()
	report, err := w.Operator.List(w.T.Context())
	must.Succeed(w.T, err)

	var got []string
	for _, replica := range report.Replicas {
		got = append(got, replica.Host+" "+replica.State)
	}
	w.Want("the replicas", strings.Join(got, ", "), want)
}

// LoseMemos deletes memos, as a store does that loses its data.
func (w AllReplicas) LoseMemos(names ...string) {
	for _, name := range names {
		must.Succeed(w.T, w.Memos().Put(w.T.Context(), name, "", 0))
	}
}

// StartVia starts a replica that reaches the store in this way.
func (w AllReplicas) StartVia(name string, way dedup.Way) *world.Replica {
	return w.StartAdjusted(name, func(cfg *config.Config) {
		cfg.Dedup.Memory = func() *dedup.Memory { return w.Store.By(way) }
	})
}

// RunWithOperator starts the test when the list of replicas is old enough for --wait to trust it.
func RunWithOperator(t *testing.T, options world.Options, test func(w AllReplicas)) {
	t.Helper()
	world.Run(t, options, func(t *testing.T, w *world.World) {
		all := AllReplicas{World: w, T: t, Operator: w.Operator()}
		all.Resume()
		time.Sleep(time.Hour)
		test(all)
	})
}
