package admin

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/go-chi/chi/v5"

	"rabbitonce/proxy/process"
)

// whereToPublish answers a publish request that was sent to another port.
const whereToPublish = "publish at SIDECAR_ADDR, with PUBLISH_TO set"

// healthRoutes returns the handler of HEALTH_ADDR. Only /drain changes anything. No route shows payloads.
func healthRoutes(p *process.Process) http.Handler {
	health := &healthAPI{process: p}

	router := chi.NewRouter()
	router.Use(limitBody)
	router.NotFound(healthNotFound)

	router.Get("/livez", respondOK)
	router.Get("/startupz", respondOK) // depends on nothing: a native sidecar starts before its service
	router.Get("/readyz", health.ready)
	router.Get("/status", health.status)
	for path, handler := range pageRoutes(p) {
		router.Get(path, handler)
		router.Head(path, handler)
	}
	router.Method(http.MethodGet, "/metrics", metricsHandler(p))

	if p.Cfg.HealthDrain {
		router.With(refuseBrowsers, refuseBody).Get("/drain", health.drain)
	}
	return router
}

// Routes returns the handler of the admin API (docs/admin-api.yaml). POST /quit calls quit, which must begin the
// shutdown. ctx must end when the shutdown begins.
func Routes(ctx context.Context, p *process.Process, quit func()) http.Handler {
	a := &api{process: p, stop: quit}

	router := chi.NewRouter()
	router.Use(limitBody, authorize(p.Cfg.AdminToken), routeEscaped)
	router.NotFound(adminNotFound)
	router.MethodNotAllowed(methodNotAllowed)

	// The strings after each handler are the query options that it accepts.
	redrive := func(r *request) (any, error) { return nil, a.redrive(ctx, r) }
	retryNow := func(r *request) (any, error) { return a.retryNow(ctx, r) }
	cpuProfile := func(r *request) (any, error) { return nil, sendCPUProfile(ctx, r) }
	router.Post("/queues/{queue}/redrive", a.handle(redrive,
		"from", "reason", "id", "body", "limit", "rate", "dry_run", "delete",
		"id_contains", "routing_key", "type", "status", "since", "until", "text", "group", "name"))
	router.Put("/log-level", a.handle(a.setLevel))

	router.Group(func(r chi.Router) {
		r.Use(refuseBody)

		r.Get("/queues", a.handle(a.listQueues))
		r.Post("/queues/{queue}/pause", a.handle(a.pause, "wait"))
		r.Post("/queues/{queue}/resume", a.handle(a.resume, "release_brake"))
		r.Post("/queues/{queue}/retry-now", a.handle(retryNow, "force"))
		r.Get("/queues/{queue}/messages", a.handle(a.listFailures))
		r.Get("/queues/{queue}/messages/{id}", a.handle(a.inspect, "source"))
		r.Delete("/queues/{queue}/messages/{id}", a.handle(a.forget, "source", "force", "done"))

		r.Post("/drain", a.handle(a.drain))
		r.Delete("/drain", a.handle(a.undoDrain))
		r.Post("/quit", a.handle(a.quit))
		r.Get("/log-level", a.handle(a.showLevel))

		r.Get("/debug/pprof/goroutine", a.handle(goroutineProfile, "debug"))
		r.Get("/debug/pprof/heap", a.handle(heapProfile, "debug", "gc"))
		r.Get("/debug/pprof/profile", a.handle(cpuProfile, "seconds"))
	})
	return router
}

// adminNotFound responds with 404, and points a publish request to the right listener.
func adminNotFound(w http.ResponseWriter, r *http.Request) {
	if strings.HasPrefix(r.URL.Path, "/publish") {
		writeError(w, errorf(http.StatusNotFound, "this is ADMIN_ADDR: %s", whereToPublish))
		return
	}
	writeError(w, errorf(http.StatusNotFound, "there is no %s here", r.URL.EscapedPath()))
}

func methodNotAllowed(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Allow", strings.Join(allowedMethods(r), ", "))
	writeError(w, errorf(http.StatusMethodNotAllowed, "%s does not allow %s", r.URL.EscapedPath(), r.Method))
}

// routeEscaped routes by the escaped path, so that an encoded slash in a queue name or ID does not split its segment.
func routeEscaped(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		chi.RouteContext(r.Context()).RoutePath = r.URL.EscapedPath()
		next.ServeHTTP(w, r)
	})
}

// allowedMethods returns the methods that have a route for the request's path.
func allowedMethods(r *http.Request) []string {
	routes := chi.RouteContext(r.Context()).Routes

	var allowed []string
	for _, method := range []string{http.MethodGet, http.MethodPost, http.MethodPut, http.MethodDelete} {
		if routes.Match(chi.NewRouteContext(), method, r.URL.EscapedPath()) {
			allowed = append(allowed, method)
		}
	}
	return allowed
}

// pathValue returns a decoded path parameter, and whether the route has it.
func pathValue(r *http.Request, name string) (string, bool) {
	value, _ := url.PathUnescape(chi.URLParam(r, name)) // EscapedPath is always valid
	return value, slices.Contains(chi.RouteContext(r.Context()).URLParams.Keys, name)
}
