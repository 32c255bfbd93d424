//go:build e2e

package e2e

import (
	"fmt"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"

	"rabbitonce/proxy/internal/dev/kit/testkit"
)

var (
	// longWork polls often, but no job falls silent within a test: the first silence begins after FORWARD_TIMEOUT.
	longWork = env{
		"FORWARD_WORK_MAX": "1h", "FORWARD_TIMEOUT": "3m", "FORWARD_SILENCE": "1s", "FORWARD_CONCURRENCY": "8", "SIDECAR_ADDR": "127.0.0.1:0",
		"RETRY_HOLD": "200ms", "RETRY_BACKOFF": "100ms",
	}
	// soonSilent lets a job fall silent four seconds after its claim.
	soonSilent = env{"FORWARD_TIMEOUT": "2s", "DEDUP_LEASE": "3s"}

	reportWords = []string{"working", "done", "fail", "reject", "defer"}
)

const jobsRunning = `rabbitonce_jobs{queue="{queue}"}`

// acceptJobs is a service with long work. The test sends its reports.
func acceptJobs(r testkit.Received) testkit.Action {
	if r.Header.Get("Delivery-Report") == "" {
		return testkit.Action{Status: http.StatusServiceUnavailable}
	}
	return testkit.Action{Status: http.StatusAccepted, Header: http.Header{"Delivery-Action": {"accepted"}}}
}

// acceptFirst accepts the first request of an ID, and answers later ones with 200.
func acceptFirst(r testkit.Received) testkit.Action {
	if r.Number > 1 {
		return testkit.Action{}
	}
	return acceptJobs(r)
}

// job waits for the n-th POST of an ID and returns its Delivery-Report.
func (s *stand) job(id string, n int) string {
	s.Helper()
	s.Begun(id, n)
	return s.Service.Journal.ByKey(id)[n-1].Header.Get("Delivery-Report")
}

// reserveSidecar returns a SIDECAR_ADDR that a replica keeps across restarts.
func (s *stand) reserveSidecar() string {
	s.Helper()
	addr, release, err := testkit.ReserveAddr()
	s.Must(err)
	s.Cleanup(release)
	return addr
}

// via returns a job's URL at this replica.
func (r *replica) via(job string) string {
	r.stand.Helper()
	line := r.WaitLine(func(l testkit.LogLine) bool { return l.Message() == "listening for the service" })
	u, err := url.Parse(job)
	r.stand.Must(err)
	return fmt.Sprint(line.Fields["url"], u.Path)
}

// tryReport sends a report, whose body quotes its URL, and returns the status.
func (s *stand) tryReport(job, word string) int {
	s.Helper()
	request, err := http.NewRequestWithContext(s.Ctx, http.MethodPost, job+"/"+word, strings.NewReader("note for "+job))
	s.Must(err)
	response, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}).Do(request)
	s.Must(err)
	s.Must(response.Body.Close())
	return response.StatusCode
}

// report repeats a report after 503, as a service does, and wants one of the statuses.
func (s *stand) report(job, word string, want ...int) {
	s.Helper()
	var got int
	s.Until("report "+word+" is answered", func() (bool, error) {
		got = s.tryReport(job, word)
		return got != http.StatusServiceUnavailable, nil
	})
	if !slices.Contains(want, got) {
		s.Errorf("report %s was answered %d, want %v", word, got, want)
	}
}

// waitSettled waits until the replica has settled n deliveries with this outcome.
func (r *replica) waitSettled(outcome string, n int) {
	r.stand.Helper()
	r.WaitMetric(fmt.Sprintf(`rabbitonce_deliveries_total{outcome=%q,queue="{queue}"}`, outcome), float64(n))
}

// jobsSettled stops the replicas, which sends their last acks. It wants both queues empty, and no job's secret in a log.
func (s *stand) jobsSettled(running ...*replica) {
	s.Helper()
	for _, r := range running {
		r.Terminate()
	}
	for _, queue := range []string{s.Queue, s.Queue + ".work"} {
		s.Until(queue+" is empty", func() (bool, error) {
			ready, consumers, err := s.Client.Depth(queue)
			return err == nil && ready+consumers == 0, err
		})
	}
	for _, r := range s.Replicas {
		log := r.Logs.Text()
		for _, e := range s.Service.Journal.Entries() {
			if job := e.Header.Get("Delivery-Report"); job != "" && strings.Contains(log, path.Base(job)) {
				s.Errorf("the log shows the report URL of %s", e.Key)
			}
		}
	}
}

// unflagged wants n POSTs of an ID, none of them flagged as outcome unknown.
func (s *stand) unflagged(id string, n int) {
	s.Helper()
	for _, e := range s.Posts(id, n) {
		if e.Unknown {
			s.Errorf("attempt %s of %s is flagged", e.Attempt, id)
		}
	}
}
