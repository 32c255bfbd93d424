package admin

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"time"

	"rabbitonce/proxy/admin/adminclient"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/process"
)

// PortTakenWarning begins the standing warning of a process that has found the default ADMIN_ADDR in use. The drain command
// looks for it in /status.
const PortTakenWarning = "the admin API is off: set ADMIN_ADDR to a free address, or to none"

// Run opens SIDECAR_ADDR, HEALTH_ADDR and ADMIN_ADDR, and then runs the process until ctx ends or POST /quit arrives.
// Listening comes first, so that probes pass before anything is connected. Run returns an error only if it cannot listen.
func Run(ctx context.Context, p *process.Process) error {
	ctx, quit := context.WithCancel(ctx)
	defer quit()

	stopSidecar, err := serveSidecar(ctx, p) // opens first and closes last
	if err != nil {
		return err
	}
	defer stopSidecar()

	healthAddr, stopHealth, err := serveHealth(p)
	if err != nil {
		return err
	}
	defer stopHealth()

	stopHistory := p.History.Start()
	defer stopHistory()

	adminAddr, stopAdmin, err := serveAdmin(ctx, p, quit)
	if err != nil {
		return err
	}
	defer stopAdmin()

	p.Log.Info("started", "version", p.Cfg.Version, "replica", p.Holder.String(),
		"health", healthAddr, "admin", adminAddr, "queues", len(p.Queues),
		"status_page", adminclient.StatusPageURL(healthAddr))

	p.Run(ctx)
	return nil
}

// serveHealth serves HEALTH_ADDR in the background until stop is called.
func serveHealth(p *process.Process) (addr string, stop func(), err error) {
	listener, err := net.Listen("tcp", p.Cfg.HealthAddr)
	if err != nil {
		return "", nil, fmt.Errorf(
			"HEALTH_ADDR: listen: %w (if another rabbitonce has the address, set a different HEALTH_ADDR)", err)
	}

	return listener.Addr().String(), serve(listener, healthRoutes(p), p.Log), nil
}

// serveAdmin serves ADMIN_ADDR in the background until stop is called. If the admin API is off, addr is empty.
// POST /quit calls quit.
func serveAdmin(ctx context.Context, p *process.Process, quit func()) (addr string, stop func(), err error) {
	cfg := p.Cfg.AdminConfig
	if adminIsOff(cfg) {
		return "", func() {}, nil
	}

	listener, err := listenAdmin(cfg)
	if err != nil && cfg.AdminAddr == config.DefaultAdminAddr {
		// The service or another sidecar may have the default port, so continue without the API.
		p.Warnings.Warn(PortTakenWarning, "error", err.Error())
		return "", func() {}, nil
	}
	if err != nil {
		return "", nil, err
	}

	return listener.Addr().String(), serve(listener, Routes(ctx, p, quit), p.Log), nil
}

func adminIsOff(cfg config.AdminConfig) bool {
	return cfg.AdminAddr == "" || cfg.AdminAddr == config.AdminOff
}

// listenAdmin opens ADMIN_ADDR. Without ADMIN_TOKEN it accepts only a loopback address.
func listenAdmin(cfg config.AdminConfig) (net.Listener, error) {
	listener, err := net.Listen("tcp", cfg.AdminAddr)
	if err != nil {
		return nil, fmt.Errorf("ADMIN_ADDR: listen: %w (the containers of a pod share their loopback: "+
			"give each process its own ADMIN_ADDR, or none)", err)
	}

	ip := boundIP(listener)
	if cfg.AdminToken == "" && !ip.IsLoopback() {
		_ = listener.Close()
		return nil, fmt.Errorf("ADMIN_ADDR: %s is %s, which is not a loopback address: set ADMIN_TOKEN", cfg.AdminAddr, ip)
	}
	return listener, nil
}

// boundIP returns the address of a TCP listener, to which the configured name has resolved.
func boundIP(l net.Listener) net.IP { return l.Addr().(*net.TCPAddr).IP }

// serve runs an HTTP server in the background. stop gives open requests one second to finish.
func serve(listener net.Listener, handler http.Handler, log *slog.Logger) (stop func()) {
	stopWithin := startServer(newHTTPServer(handler, maxIdle, log), listener)
	return func() { stopWithin(time.Second) }
}

// newHTTPServer returns a server with timeouts, and with a limit on idle connections.
func newHTTPServer(handler http.Handler, idleConnections int, log *slog.Logger) *http.Server {
	idle := &idleLimit{limit: idleConnections}

	return &http.Server{
		Handler:           handler,
		ConnState:         idle.noteState,
		ReadHeaderTimeout: 5 * time.Second,
		ReadTimeout:       10 * time.Second,
		WriteTimeout:      30 * time.Second,
		IdleTimeout:       time.Minute,
		MaxHeaderBytes:    16 << 10,
		ErrorLog:          slog.NewLogLogger(log.Handler(), slog.LevelDebug),
	}
}

// startServer runs the server in the background. stopWithin shuts it down gracefully, and closes the connections that
// are still open after the timeout.
func startServer(server *http.Server, listener net.Listener) (stopWithin func(time.Duration)) {
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(listener) })

	return func(timeout time.Duration) {
		ctx, cancel := context.WithTimeout(context.Background(), timeout)
		defer cancel()

		if err := server.Shutdown(ctx); err != nil {
			_ = server.Close()
		}
		serving.Wait()
	}
}

// clearDeadlines allows a slow response. The read deadline matters too: it would cancel the request's context.
func clearDeadlines(w http.ResponseWriter) {
	c := http.NewResponseController(w)
	_ = c.SetReadDeadline(time.Time{})
	_ = c.SetWriteDeadline(time.Time{})
}
