package proxyprobe

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"mime"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"rabbitonce/forward"
	"rabbitonce/forward/proxies"
)

// Timeout limits a probe. HAProxy needs three seconds to give up on a backend.
const Timeout = 5 * time.Second

const madeUpMethod = "PROBE"

const (
	// DownRemedy is the advice for a probe that finds the service [Down].
	DownRemedy = "start the service. If it is running, " + HealthRemedy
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
	Proxy string // the name of the web server, if any answer has shown it
	Text  string // the request and its answer, without secrets

	// MadeUpStatus is the answer to a made-up method and path, or 0. OPTIONS does not count: sound servers accept it on any path.
	MadeUpStatus int

	Behind   bool // of Down: a proxy reports it. Otherwise the service may have answered itself, or nothing has
	Stranger bool // of Down: the health path got a 2xx that FORWARD_HEALTH_STATUS does not list
	Cached   bool // of Blind: a cache answered
}

// BlindRemedy is the advice for a probe that does not reach the service.
func (f Finding) BlindRemedy() string {
	if f.Cached {
		return "answer the health path with Cache-Control: no-store, and empty the cache"
	}
	return "if a service runs behind it, " + HealthRemedy
}

// Server is the server of FORWARD_URL. [forward.Client] is one.
type Server interface {
	Ask(ctx context.Context, method, path string) (status int, header http.Header, body []byte, err error)
	ProbeScript(ctx context.Context) error
	Target() string
}

// Probe asks whether the service of one queue is up. It is safe for concurrent use.
type Probe struct {
	server Server
	cfg    *forward.Config
	origin string
	path   string // a health path may have a query

	proxy atomic.Pointer[string] // as earlier answers have named it
}

// NewProbe returns the probe that the settings call for.
func NewProbe(server Server, cfg *forward.Config) *Probe {
	origin, path := splitTarget(server.Target())
	return &Probe{
		server: server,
		cfg:    cfg,
		origin: origin,
		path:   cmp.Or(cfg.HealthPath, neighbour(path)),
	}
}

// UsesHealthPath reports whether the user has chosen what is asked.
func (p *Probe) UsesHealthPath() bool { return p.cfg.HealthPath != "" }

// MayPassProxy reports whether a proxy can stand before the service.
func (p *Probe) MayPassProxy() bool { return !p.cfg.FastCGI() }

// IsConclusive reports whether [Down] is beyond doubt. Otherwise a proxy may route the probe differently from messages.
func (p *Probe) IsConclusive() bool { return p.UsesHealthPath() || !p.MayPassProxy() }

// DeadLettersAtOnce returns the setting under which an unnoticed outage dead-letters each message at its first request, or "".
func (p *Probe) DeadLettersAtOnce() string {
	switch {
	case p.cfg.OnUnknown == forward.UnknownDeadLetter:
		return "FORWARD_ON_UNKNOWN=deadletter"
	case p.cfg.OnUnknown == forward.UnknownRetry && p.cfg.UnknownMax == 0:
		return "FORWARD_UNKNOWN_MAX=0"
	}
	return ""
}

// Recognise learns the proxy from any answer of the server.
func (p *Probe) Recognise(server string, body []byte) {
	name := proxies.Name(server, body)
	switch {
	case proxies.NeedsKnownMethod(name): // in a chain of proxies, this one decides how to probe
		p.proxy.Store(&name)
	case name != "":
		p.proxy.CompareAndSwap(nil, &name)
	}
}

// Proxy returns the name of the proxy, or "" if no answer has shown one.
func (p *Probe) Proxy() string {
	if name := p.proxy.Load(); name != nil {
		return *name
	}
	return ""
}

// FindProxy learns the proxy from a GET, for a caller that has no answers to messages.
func (p *Probe) FindProxy(ctx context.Context) {
	if p.IsConclusive() {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	_, _ = p.ask(ctx, http.MethodGet, forward.MissingPath)
}

// Look sends the probe.
func (p *Probe) Look(ctx context.Context) Finding {
	if !p.MayPassProxy() {
		return p.lookAtPool(ctx)
	}

	f := p.request(ctx)
	f.Proxy = p.Proxy()
	if f.Cached && f.Proxy == "" {
		f.Proxy = "a cache"
	}
	return f
}

func (p *Probe) method() string {
	switch {
	case p.UsesHealthPath():
		return http.MethodGet
	case proxies.NeedsKnownMethod(p.Proxy()):
		return http.MethodOptions
	}
	return madeUpMethod
}

func (p *Probe) request(ctx context.Context) Finding {
	limited, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()

	method := p.method()
	a, err := p.ask(limited, method, p.path)
	if p.method() != method { // the answer has named the proxy
		method = p.method()
		a, err = p.ask(limited, method, p.path)
	}

	path, _, _ := strings.Cut(p.path, "?")
	request := method + " " + p.origin + path
	switch {
	case err == nil:
		f := p.judge(request, a)
		if method == madeUpMethod {
			f.MadeUpStatus = a.Status
		}
		return f
	case ctx.Err() != nil:
		return Finding{Text: request + " was interrupted"}
	case errors.Is(limited.Err(), context.DeadlineExceeded):
		return Finding{Sight: Down, Text: fmt.Sprintf("%s got no answer in %v", request, Timeout)}
	case p.UsesHealthPath():
		return Finding{Sight: Down, Text: fmt.Sprintf("%s failed: %v", request, err)}
	}
	return Finding{Text: fmt.Sprintf("%s failed: %v", request, err)} // hardened servers hang up on unknown methods
}

func (p *Probe) ask(ctx context.Context, method, path string) (a proxies.Answer, err error) {
	a.Status, a.Header, a.Body, err = p.server.Ask(ctx, method, path)
	p.Recognise(a.Server(), a.Body)
	return a, err
}

func (p *Probe) judge(request string, a proxies.Answer) Finding {
	text := fmt.Sprintf("%s is answered %d", request, a.Status)
	own := a.IsProxysOwn()

	services503 := a.Status == http.StatusServiceUnavailable && !own
	if IsGatewayError(a.Status) && !services503 {
		return Finding{Sight: Down, Text: text, Behind: true}
	}

	if p.UsesHealthPath() {
		if err := p.cfg.CheckHealthStatus(a.Status); err != nil {
			return unhealthy(text, a, err)
		}
		if a.IsCached() {
			return Finding{Sight: Blind, Text: text + " from a cache", Cached: true}
		}
	} else if services503 && !p.handlerRefusesProbe() {
		return Finding{Sight: Down, Text: text}
	}

	if own {
		return Finding{Sight: Blind, Text: text}
	}
	return Finding{Sight: Up, Text: text}
}

// handlerRefusesProbe reports whether a healthy handler may answer 503 to a request without Delivery-Report or Delivery-Batch.
func (p *Probe) handlerRefusesProbe() bool { return p.cfg.LongWork() || p.cfg.Batches() }

func unhealthy(text string, a proxies.Answer, wanted error) Finding {
	stranger := a.Status/100 == 2
	if mediaType := MediaType(a.Header.Get("Content-Type")); stranger && mediaType != "" {
		text += " (" + mediaType + ")"
	}
	if a.IsCached() {
		text += " from a cache"
	}
	return Finding{Sight: Down, Text: text + ", " + wanted.Error(), Stranger: stranger}
}

// MediaType returns a Content-Type in a form that is safe to show: without parameters, and "" if it is invalid.
func MediaType(contentType string) string {
	const longest = 100

	mediaType, _, _ := mime.ParseMediaType(contentType)
	return mediaType[:min(len(mediaType), longest)]
}

// IsGatewayError reports whether a proxy may use a status for a service that is down.
func IsGatewayError(status int) bool {
	return http.StatusBadGateway <= status && status <= http.StatusGatewayTimeout
}
