package gateway

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"rabbitonce/forward"
)

// Timeout limits a probe. HAProxy needs three seconds to give up on a backend.
const Timeout = 5 * time.Second

// The advice for a probe that is [Blind], and for one that finds the service [Down].
const (
	BlindRemedy = "if a service runs behind it, " + HealthRemedy
	DownRemedy  = "start the service. If it is running, " + HealthRemedy
	// HealthRemedy is what helps wherever the probe does not reach the service.
	HealthRemedy = "set FORWARD_HEALTH_PATH to a path that only the service can answer, such as an empty /health.php (not the handler)"
)

// Sight is what a probe has seen.
type Sight uint8

// The sights.
const (
	Nothing Sight = iota // it was interrupted, or the connection failed
	Up                   // something other than a known page of a web server answered
	Blind                // the web server in front answered by itself
	Down
)

// Finding is the result of a probe.
type Finding struct {
	Sight Sight
	Proxy string // the name of the web server, if the answer shows it
	// Behind says of Down that a proxy reports it. Otherwise the service may have answered itself, or nothing has.
	Behind bool
	Text   string // the request and its answer, without secrets
}

// Server is the server of FORWARD_URL. [forward.Client] is one.
type Server interface {
	Ask(ctx context.Context, method, path string) (status int, header http.Header, body []byte, err error)
	Refusal(ctx context.Context) ([]byte, error)
	Target() string
}

// Probe is that of one queue. It is safe for concurrent use.
type Probe struct {
	server   Server
	cfg      *forward.Config
	origin   string
	path     string // a health path may have a query
	health   bool
	longWork bool
}

// NewProbe returns nil unless FORWARD_URL speaks HTTP, because only then can a proxy stand before the service.
func NewProbe(server Server, cfg *forward.Config) *Probe {
	origin, path, isHTTP := splitTarget(server.Target())
	if !isHTTP {
		return nil
	}
	p := &Probe{server: server, cfg: cfg, origin: origin, path: cfg.HealthPath, health: cfg.HealthPath != "", longWork: cfg.LongWork()}
	if !p.health {
		p.path = neighbour(path)
	}
	return p
}

// UsesHealthPath reports whether the user has chosen what is asked.
func (p *Probe) UsesHealthPath() bool { return p.health }

// Front names the web server that FORWARD_URL leads to, or returns "" if it is none that is known. It runs no handler at all.
func (p *Probe) Front(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	refusal, err := p.server.Refusal(ctx)
	return authorOfRefusal(refusal), err
}

// Look sends the probe.
func (p *Probe) Look(ctx context.Context) Finding {
	limited, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	method := "PROBE"
	if p.health {
		method = http.MethodGet
	}
	a, err := p.ask(limited, method)
	if err == nil && !p.health && a.refusedByEnvoy() {
		method = http.MethodOptions
		a, err = p.ask(limited, method)
	}
	path, _, _ := strings.Cut(p.path, "?")
	request := method + " " + p.origin + path
	switch {
	case err == nil:
		return p.judge(request, a)
	case ctx.Err() != nil:
		return Finding{Text: request + " was interrupted"}
	case errors.Is(limited.Err(), context.DeadlineExceeded):
		return Finding{Sight: Down, Text: fmt.Sprintf("%s got no answer in %v", request, Timeout)}
	case p.health:
		return Finding{Sight: Down, Text: fmt.Sprintf("%s failed: %v", request, err)}
	}
	return Finding{Text: fmt.Sprintf("%s failed: %v", request, err)} // hardened servers hang up on unknown methods
}

func (p *Probe) ask(ctx context.Context, method string) (a answer, err error) {
	a.status, a.header, a.body, err = p.server.Ask(ctx, method, p.path)
	return a, err
}

func (p *Probe) judge(request string, a answer) Finding {
	f := Finding{Sight: Up, Proxy: a.proxy(), Text: fmt.Sprintf("%s is answered %d", request, a.status)}
	own := a.isProxysOwn()
	gaveUp := IsGatewayError(a.status) && (own || a.status != http.StatusServiceUnavailable)
	switch {
	case gaveUp:
		f.Sight, f.Behind = Down, true
	case p.health && p.cfg.CheckHealthStatus(a.status) != nil:
		f.Sight, f.Text = Down, f.Text+", "+p.cfg.CheckHealthStatus(a.status).Error()
	case IsGatewayError(a.status) && !p.longWork: // a service with long work answers 503 to whatever lacks Delivery-Report
		f.Sight = Down
	case own:
		f.Sight = Blind
	}
	return f
}

// IsGatewayError reports whether a proxy may use a status for a service that is down.
func IsGatewayError(status int) bool {
	return http.StatusBadGateway <= status && status <= http.StatusGatewayTimeout
}
