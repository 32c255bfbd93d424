package admin

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/go-chi/chi/v5"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"rabbitonce/proxy/page"
	"rabbitonce/proxy/process"
)

// mostBody bounds the body of a request.
const mostBody = 64 << 10

func boundBody(next http.Handler) http.Handler { return http.MaxBytesHandler(next, mostBody) }

// healthRoutes are what HEALTH_ADDR serves. It is read-only but for /drain, and shows no payloads.
func healthRoutes(p *process.Process, metrics prometheus.Gatherer) http.Handler {
	r := chi.NewRouter()
	r.Use(boundBody)
	ok := func(w http.ResponseWriter, _ *http.Request) { _, _ = fmt.Fprintln(w, "ok") }
	r.Get("/livez", ok)
	r.Get("/startupz", ok) // depends on nothing: a native sidecar starts before its service
	r.Get("/readyz", p.ServeReady)
	r.Get("/status", p.ServeStatus)
	for path, handler := range page.Routes(p.PageSnapshots) {
		r.Get(path, handler)
		r.Head(path, handler)
	}
	r.Method(http.MethodGet, "/metrics", promhttp.HandlerFor(metrics, promhttp.HandlerOpts{}))
	if p.Cfg.HealthDrain {
		r.With(withoutBrowsers, withoutBody).Get("/drain", servePreStop(p))
	}
	return r
}

// adminRoutes are what ADMIN_ADDR serves. Queue names and IDs may hold any character: one segment of the path each,
// percent-encoded.
func AdminRoutes(a *Admin) http.Handler {
	r := chi.NewRouter()
	r.Use(boundBody, a.Guard.protect, routeEscaped)
	r.NotFound(func(w http.ResponseWriter, r *http.Request) {
		fail(w, problem(http.StatusNotFound, "there is no %s here", r.URL.EscapedPath()))
	})
	r.MethodNotAllowed(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Allow", strings.Join(allowed(r), ", "))
		fail(w, problem(http.StatusMethodNotAllowed, "%s cannot be asked with %s", r.URL.EscapedPath(), r.Method))
	})
	r.Post("/queues/{queue}/redrive", a.redrive)
	r.Put("/log-level", answer(a.setLevel))
	r.Group(func(r chi.Router) {
		r.Use(withoutBody)
		r.Get("/queues", answer(a.listQueues))
		r.Post("/queues/{queue}/pause", answer(a.pause))
		r.Post("/queues/{queue}/resume", answer(a.resume))
		r.Get("/queues/{queue}/messages", answer(a.listUndone))
		r.Get("/queues/{queue}/messages/{id}", answer(a.inspect))
		r.Delete("/queues/{queue}/messages/{id}", answer(a.forget))
		r.Post("/drain", answer(a.drain))
		r.Delete("/drain", answer(a.undoDrain))
		r.Post("/quit", answer(a.quit))
		r.Get("/log-level", answer(a.showLevel))
	})
	return r
}

// routeEscaped has the router look at the path as it was sent, always: it does so by itself only where the path cannot be
// written otherwise, and an encoded slash must not part two segments.
func routeEscaped(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		chi.RouteContext(r.Context()).RoutePath = r.URL.EscapedPath()
		next.ServeHTTP(w, r)
	})
}

// allowed are the methods that the request's path can be asked with.
func allowed(r *http.Request) []string {
	routes := chi.RouteContext(r.Context()).Routes
	return slices.DeleteFunc([]string{http.MethodGet, http.MethodPost, http.MethodPut, http.MethodDelete}, func(method string) bool {
		return !routes.Match(chi.NewRouteContext(), method, r.URL.EscapedPath())
	})
}

// pathValue is a segment of the path, decoded.
func pathValue(r *http.Request, name string) (string, error) {
	value, err := url.PathUnescape(chi.URLParam(r, name))
	if err != nil {
		return "", problem(http.StatusBadRequest, "the %s in the path cannot be decoded: %v", name, err)
	}
	return value, nil
}

func servePreStop(p *process.Process) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		takeYourTime(w)
		p.ServePreStop(w, r)
	}
}
