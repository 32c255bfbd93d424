package check

import (
	"context"
	"errors"

	"rabbitonce/forward"
	"rabbitonce/forward/proxyprobe"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/flow/pace"
	"rabbitonce/proxy/output/remedy"
	"rabbitonce/proxy/pipeline/resolve/search"
	"rabbitonce/proxy/pipeline/service"
)

// DryHeader marks the dry request, so that a service can answer it without side effects.
const DryHeader = "Rabbitonce-Dry-Run"

// checkService probes the service as the process does before it consumes, and sends the dry request if there is one.
func checkService(ctx context.Context, queue config.Queue, options Options) []finding {
	subject := findingSubject("service of " + queue.Name)
	if options.dryRequest && options.hasInvalidSetting {
		return []finding{subject.info(invalidConfig + ", so the dry request was not sent")}
	}

	cfg := &queue.Forward
	if options.dryRequest {
		cfg.Headers += "\n" + DryHeader + ": true"
		cfg.HeadersFile = "" // reading the file again would drop that header
	}

	pacer := pace.New(cfg.Rate, nil)
	if cfg.Rate > 0 { // otherwise --timeout leaves no time to obey a Retry-After
		cfg.Turns = pacer
	}

	client, err := forward.New(*cfg, queue.Name)
	if err != nil {
		return []finding{subject.info(invalidConfig)}
	}
	defer client.Close()

	ready := checkReady(ctx, subject, client, cfg)
	findings := append(warnOfRefreshToken(subject, cfg.Login), ready)
	if ready.Level == levelFail {
		return findings
	}

	findings = append(findings, describeLogin(subject, cfg)...)
	if cfg.LongWork() {
		findings = append(findings, describeLongWork(subject, cfg))
	}

	serviceSearch := search.New(client, &queue, options.tables)
	if cfg.Searches() {
		var probed []finding
		if cfg.HasQuery() {
			probed = checkQuery(ctx, subject, serviceSearch)
		} else {
			result := checkSearch(ctx, subject, serviceSearch)
			probed = []finding{quoting(client.Quotes().Search, result)}
		}

		findings = append(findings, probed...)
		if probed[0].Level == levelFail {
			return findings
		}
	}

	routeFindings, err := checkRoute(ctx, subject, client, cfg, options.dryRequest)
	if err != nil {
		// The port is wrong, so the earlier findings are not about the service.
		return []finding{subject.failWith(err)}
	}
	findings = append(findings, routeFindings...)

	if warning, remedy := client.LookupWarning(); warning != "" {
		findings = append(findings, subject.warn(warning, remedy))
	}
	findings = append(findings, noteLookupOfPut(subject, &queue)...)
	findings = append(findings, suggest204(subject, client, &queue)...)
	findings = append(findings, suggestDatabaseHealth(subject, cfg)...)

	if options.dryRequest {
		findings = append(findings, checkHealthNeedsLogin(ctx, subject, client, cfg)...)
		findings = append(findings, checkBody(ctx, subject, &queue, options.dryBody)...)
		findings = append(findings, checkSampleIsMissing(ctx, subject, client, &queue, options.dryBody)...)
		findings = append(findings, checkDryRequest(ctx, subject, client, &queue, serviceSearch, options.dryBody, pacer)...)
	}
	return findings
}

// checkReady checks that the service is up and, if lookups are configured, answers 404 for an unknown ID.
func checkReady(ctx context.Context, subject findingSubject, client *forward.Client, cfg *forward.Config) finding {
	if err := client.Probe(ctx); err != nil {
		return quoting(client.Quotes().Health, probeFailure(subject, cfg, err))
	}

	if err := client.ProbeLookup(ctx, service.UnknownID()); err != nil {
		remedy := forward.FastCGIHint(err)
		if remedy == "" {
			remedy = "the queue is not consumed until the service answers 404 for an unknown ID"
		}
		return subject.fail(err.Error(), remedy)
	}

	if cfg.HealthPath == proxyprobe.HealthByLookup {
		return subject.ok("%s answers a search, which is its health check", client.Target())
	}
	if cfg.HealthPath != "" {
		return subject.ok("%s answers at %s", client.Target(), client.ShownPath(cfg.HealthPath))
	}
	return subject.ok("%s accepts connections (--dry-request tests the path, FORWARD_HEALTH_PATH tests readiness)",
		client.Target())
}

// quoting adds the service's failing answer, if there is one, to a finding.
func quoting(answer string, f finding) finding {
	if answer != "" {
		f.Message += "; response: " + remedy.Prose(answer)
	}
	return f
}

// checkSearch searches for a made-up message. Only an echo keeps the queue from starting. Other errors are warnings,
// because the service may be right to refuse a URL with made-up values.
func checkSearch(ctx context.Context, subject findingSubject, serviceSearch *search.Search) finding {
	err := serviceSearch.Probe(ctx)

	switch {
	case errors.Is(err, search.ErrEchoes):
		return subject.fail(err.Error(), searchRemedy(serviceSearch, err))
	case err != nil:
		return subject.warn(err.Error(), searchRemedy(serviceSearch, err))
	}
	return subject.ok("the search does not find a made-up message (--dry-request tests that it finds real work)")
}

// checkRoute checks whether requests get through to the handler, or whether a web server or proxy may answer in its
// place. It returns an error only if FORWARD_URL seems to name the wrong port.
//
// A function may run for any path and method. So without mayRunHandler, only the health path is requested.
func checkRoute(
	ctx context.Context, subject findingSubject, client *forward.Client, cfg *forward.Config, mayRunHandler bool,
) ([]finding, error) {
	if cfg.FastCGI() { // no web server can answer in the script's place
		return []finding{checkScript(ctx, subject, client)}, nil
	}
	if !mayRunHandler && cfg.HealthPath == "" {
		return nil, nil
	}

	var findings []finding
	var falseSuccess string // describes a request that succeeded although it should have failed

	if mayRunHandler {
		status, emptyBody, err := client.ProbeMissingPath(ctx)
		switch {
		case isWrongPort(err, cfg):
			return nil, err
		case err != nil:
			findings = append(findings, subject.info("not checked whether every path answers 2xx: %v", err))
		case countsAsSuccess(client, cfg, status):
			falseSuccess = describeMissingPath(status, emptyBody)
		}
	}

	// Some catch-all pages cover only the handler's folder or only *.php, so the probe above misses them.
	// The outage probe may request such a path, which gives a second chance to notice them.
	probe := proxyprobe.NewProbe(client, cfg)
	result := sendOutageProbe(ctx, probe)
	if falseSuccess == "" && countsAsSuccess(client, cfg, result.MadeUpStatus) {
		falseSuccess = result.Text
	}

	if falseSuccess != "" {
		findings = append(findings, catchAllWarning(subject, falseSuccess))
	}

	findings = append(findings, noteProxyResends(subject, result.Proxy, cfg.RequestMethod())...)
	return append(findings, judgeOutageProbe(subject, probe, result)...), nil
}

// isWrongPort reports whether a probe's error shows that the port expects TLS or does not speak HTTP.
func isWrongPort(err error, cfg *forward.Config) bool {
	// A configured health path has answered by now, which proves that the port speaks HTTP.
	notHTTP := errors.Is(err, forward.ErrNotHTTP) && cfg.HealthPath == ""
	return notHTTP || errors.Is(err, forward.ErrTLSPort)
}

// describeLongWork summarizes the limits of jobs, and what they require of the service.
func describeLongWork(subject findingSubject, cfg *forward.Config) finding {
	return subject.info("long work: %d job(s) at once, each for up to %s. "+
		"The service must reach SIDECAR_URL and report %s",
		cfg.WorkConcurrency, config.ShortDuration(cfg.WorkMax), whenToReport(cfg))
}

// whenToReport completes the sentence "The service must report ...". A job that ends within one reporting interval
// needs to report only its outcome.
func whenToReport(cfg *forward.Config) string {
	interval := cfg.Silence / 2
	if cfg.WorkMax <= interval {
		return "the outcome within that time"
	}
	return "at least every " + config.ShortDuration(interval)
}
