package admin

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"time"
)

// listener serves HTTP on one address, from openListener to close.
type listener struct {
	server   *http.Server
	listener net.Listener
	done     chan struct{} // closed when the server has ended
}

// openListener opens a listener and serves at once. variable names the setting that the address comes from.
func openListener(variable, addr string, handler http.Handler, log *slog.Logger) (*listener, error) {
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, fmt.Errorf("%s: listen: %w", variable, err)
	}
	h := &listener{listener: l, done: make(chan struct{}), server: &http.Server{
		Handler: handler, ReadHeaderTimeout: 5 * time.Second, ReadTimeout: 10 * time.Second,
		WriteTimeout: 30 * time.Second, IdleTimeout: time.Minute, MaxHeaderBytes: 16 << 10,
		ErrorLog: slog.NewLogLogger(log.Handler(), slog.LevelDebug),
	}}
	go func() { defer close(h.done); _ = h.server.Serve(l) }()
	return h, nil
}

func (l *listener) addr() string { return l.listener.Addr().String() }

// close ends the listener. A request that is not over within a second is cut off.
func (l *listener) close() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	if l.server.Shutdown(ctx) != nil {
		_ = l.server.Close()
	}
	<-l.done
}

// takeYourTime lifts the listener's time limits for a request whose answer may take long. The limit on reading counts too:
// it ends the context of a request that waits, even though all of it has been read.
func takeYourTime(w http.ResponseWriter) {
	c := http.NewResponseController(w)
	_ = c.SetReadDeadline(time.Time{})
	_ = c.SetWriteDeadline(time.Time{})
}
