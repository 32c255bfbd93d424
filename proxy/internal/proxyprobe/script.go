package proxyprobe

import (
	"context"
	"fmt"

	"rabbitonce/forward"
)

// CheckScript returns an error, with its remedy, if a FastCGI URL evidently leads to no script. The script does not run. A pool that is
// busy or unreachable proves nothing about the script.
func (p *Probe) CheckScript(ctx context.Context) error {
	if !p.cfg.FastCGI() {
		return nil
	}

	err := p.server.ProbeScript(ctx)
	hint := forward.FastCGIHint(err)
	if hint == "" {
		return nil
	}
	return fmt.Errorf("%s: %s", p.server.Target(), hint)
}

// lookAtPool is Look for FastCGI. php-fpm answers its ping.path even if the script is gone, so both are tested.
func (p *Probe) lookAtPool(ctx context.Context) Finding {
	if p.UsesHealthPath() {
		f := p.request(ctx)
		f.Behind = false
		if f.Sight == Down {
			return f
		}
	}

	err := p.CheckScript(ctx)
	switch {
	case ctx.Err() != nil:
		return Finding{Text: "the probe was interrupted"}
	case err != nil:
		return Finding{Sight: Down, Text: err.Error()}
	}
	return Finding{Sight: Up}
}
