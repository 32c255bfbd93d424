package check

import (
	"cmp"
	"context"
	"errors"

	"rabbitonce/forward"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/internal/proxyprobe"
	"rabbitonce/proxy/pipeline"
)

// DryHeader marks the dry request, so that a service can answer it without side effects.
const DryHeader = "Rabbitonce-Dry-Run"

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
		return []finding{subject.fail(err.Error(), unreadyRemedy(&q.Forward))}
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

	var catchAll string      // a request that should have failed, and its answer
	if q.Forward.FastCGI() { // no web server can answer in the script's place
		all = append(all, checkScript(ctx, subject, client))
	} else if status, empty, err := client.ProbeMissingPath(ctx); isWrongPort(err, &q.Forward) {
		return []finding{subject.failWith(err)}
	} else if err != nil {
		all = append(all, subject.info("not checked whether every path answers 2xx: %v", err))
	} else if confirmsWork(client, &q.Forward, status) {
		catchAll = describeMissingPath(status, empty)
	}

	probe := proxyprobe.NewProbe(client, &q.Forward)
	probed := sendOutageProbe(ctx, probe)
	if catchAll == "" && confirmsWork(client, &q.Forward, probed.MadeUpStatus) { // a page may cover only the handler's folder, or *.php
		catchAll = probed.Text
	}
	if catchAll != "" {
		all = append(all, catchAllWarning(subject, catchAll))
	}
	all = append(all, judgeOutageProbe(subject, probe, probed)...)

	if what, remedy := client.LookupWarning(); what != "" {
		all = append(all, subject.warn(what, remedy))
	}
	all = append(all, suggest204(subject, client, &q.Forward)...)
	if o.dryRequest {
		all = append(all, sendDryRequest(ctx, subject, client, &q, o.dryBody))
	}
	return all
}

func unreadyRemedy(f *forward.Config) string {
	remedy := "start the service, or correct FORWARD_URL and FORWARD_HEALTH_PATH"
	if len(f.HealthStatus) > 0 {
		remedy += ". If the status is another 2xx, look for a login or maintenance page, or correct FORWARD_HEALTH_STATUS"
	}
	return remedy
}

// isWrongPort trusts a health path that has answered.
func isWrongPort(err error, f *forward.Config) bool {
	return errors.Is(err, forward.ErrTLSPort) || errors.Is(err, forward.ErrNotHTTP) && f.HealthPath == ""
}

func whenToReport(f *forward.Config) string {
	if f.WorkMax <= f.Silence/2 {
		return "the outcome within that time"
	}
	return "at least every " + config.ShortDuration(f.Silence/2)
}
