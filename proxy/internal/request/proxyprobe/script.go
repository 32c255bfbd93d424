package proxyprobe

import (
	"context"
	"fmt"

	"rabbitonce/forward"
)

// CheckScript returns an error, with its remedy, if a FastCGI URL evidently leads to no script. The script does not
// run. A php-fpm that is busy or unreachable proves nothing about the script.
func (p *Probe) CheckScript(ctx context.Context) error {
	if !p.cfg.FastCGI() {
		return nil
	}

	err := p.server.ProbeScript(ctx)
	hint := forward.FastCGIHint(err)
	if hint == "" { // no error, or an error that is not specific to FastCGI
		return nil
	}
	return fmt.Errorf("%s: %s", p.server.Target(), hint)
}

// probeFastCGI tests the health path, if there is one, and then the script. Both are needed, because php-fpm answers
// its ping.path even if the script is gone.
func (p *Probe) probeFastCGI(ctx context.Context) Result {
	if p.UsesHealthPath() {
		result := p.probePath(ctx)
		if result.State == Down {
			result.ReportedByProxy = false // with FastCGI there is no proxy
			return result
		}
	}

	err := p.CheckScript(ctx)
	switch {
	case ctx.Err() != nil:
		return Result{State: Inconclusive, Text: "the probe was interrupted"}
	case err != nil:
		return Result{State: Down, Text: err.Error()}
	}
	return Result{State: Up}
}
