package check

import (
	"context"

	"rabbitonce/proxy/internal/proxyprobe"
)

// sendOutageProbe finds nothing if no proxy can stand before the service.
func sendOutageProbe(ctx context.Context, probe *proxyprobe.Probe) proxyprobe.Finding {
	if !probe.MayPassProxy() {
		return proxyprobe.Finding{}
	}

	probe.FindProxy(ctx)
	return probe.Look(ctx)
}

// judgeOutageProbe says whether an outage behind a proxy would be noticed. It says nothing if there is no sign of a proxy.
// A probe that finds the service down is only a warning, because the proxy may route it differently from messages.
func judgeOutageProbe(subject about, probe *proxyprobe.Probe, f proxyprobe.Finding) []finding {
	switch {
	case f.Sight == proxyprobe.Down:
		return []finding{subject.warn("the probe finds the service down ("+f.Text+")", proxyprobe.DownRemedy)}
	case f.Proxy == "":
		return nil
	case f.Sight == proxyprobe.Up:
		return []finding{subject.ok("the probe reaches the service through %s, so an outage will be noticed (%s)", f.Proxy, f.Text)}
	}

	problem := "the probe gets no further than " + f.Proxy + " (" + f.Text + "), so an outage behind it would go unnoticed"
	if setting := probe.DeadLettersAtOnce(); setting != "" {
		problem += ". With " + setting + ", it would dead-letter messages that never reached the service"
	}
	return []finding{subject.warn(problem, f.BlindRemedy())}
}
