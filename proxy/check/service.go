package check

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"

	"rabbitonce/forward"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/internal/gateway"
	"rabbitonce/proxy/pipeline"
)

// DryHeader marks the dry request, so that a service can answer it without side effects.
const DryHeader = "Rabbitonce-Dry-Run"

const only204 = "let the handler answer 204 after its commit, and then set FORWARD_STATUS_DONE=204"

// checkService probes the service as the process does before it consumes, and sends the dry request if there is one.
func checkService(ctx context.Context, q config.Queue, o Options) []finding {
	subject := about("service of " + q.Name)
	if o.dryRequest {
		q.Forward.Headers += "\n" + DryHeader + ": true"
		q.Forward.HeadersFile = "" // reading it again would drop that header
	}
	client, err := forward.New(q.Forward, q.Name)
	if err != nil {
		return []finding{subject.info(invalidConfig)}
	}
	defer client.Close()
	if err := client.Probe(ctx); err != nil {
		return []finding{subject.fail(err.Error(), "start the service, or correct FORWARD_URL and FORWARD_HEALTH_PATH")}
	}
	if err := client.ProbeLookup(ctx, pipeline.UnknownID()); err != nil {
		return []finding{subject.fail(err.Error(), cmp.Or(forward.FastCGIHint(err), "the queue is not consumed until the service answers 404 for an unknown ID"))}
	}
	ready := subject.ok("%s accepts connections (--dry-request tests the path, FORWARD_HEALTH_PATH tests readiness)", client.Target())
	if q.Forward.HealthPath != "" {
		ready = subject.ok("%s answers at %s", client.Target(), q.Forward.HealthPath)
	}
	all := []finding{ready}
	if f := &q.Forward; f.LongWork() {
		all = append(all, subject.info("long work: %d job(s) at once, each for up to %s. The service must reach SIDECAR_URL and report %s",
			f.WorkConcurrency, config.ShortDuration(f.WorkMax), whenToReport(f)))
	}
	if q.Forward.FastCGI() { // no web server can answer in the script's place
		all = append(all, checkScript(ctx, subject, client))
	} else if status, empty, err := client.ProbeMissingPath(ctx); isWrongPort(err, &q.Forward) {
		return []finding{subject.failWith(err)}
	} else if err != nil {
		all = append(all, subject.info("not checked whether every path answers 2xx: %v", err))
	} else if client.OutcomeOf(status) == forward.Done && !q.Forward.Batches() {
		all = append(all, catchAllWarning(subject, status, empty))
	}
	all = append(all, checkOutageProbe(ctx, subject, gateway.NewProbe(client, &q.Forward))...)
	if what, remedy := client.LookupWarning(); what != "" {
		all = append(all, subject.warn(what, remedy))
	}
	if client.OutcomeOf(http.StatusOK) == forward.Done && !q.Forward.Batches() {
		all = append(all, subject.info("any 200 counts as success, even a login or error page: %s", only204))
	}
	if o.dryRequest {
		all = append(all, sendDryRequest(ctx, subject, client, &q, o.dryBody))
	}
	return all
}

// isWrongPort trusts a health path that has answered.
func isWrongPort(err error, f *forward.Config) bool {
	return errors.Is(err, forward.ErrTLSPort) || errors.Is(err, forward.ErrNotHTTP) && f.HealthPath == ""
}

func catchAllWarning(subject about, status int, empty bool) finding {
	message := fmt.Sprintf("a path that cannot exist (%s) is answered %d", forward.MissingPath, status)
	if empty {
		message += " with an empty body"
	}
	return subject.warn(message+", so messages could count as done without reaching the service",
		"confirm in the service's log that a request arrives; a web server in front may need Host in FORWARD_HEADERS")
}

func whenToReport(f *forward.Config) string {
	if f.WorkMax <= f.Silence/2 {
		return "the outcome within that time"
	}
	return "at least every " + config.ShortDuration(f.Silence/2)
}
