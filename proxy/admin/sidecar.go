package admin

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"sync"
	"time"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/process"
	"rabbitonce/proxy/process/sidecar"
)

// serveSidecar serves SIDECAR_ADDR and runs the publisher, each only if a setting needs it, until stop is called.
// ctx ends when the shutdown begins.
func serveSidecar(ctx context.Context, p *process.Process) (stop func(), err error) {
	publishes := p.Outbound != nil
	needsListener := p.Cfg.NeedsSidecar()
	if !needsListener {
		if publishes { // the outbox needs the publisher, but no listener
			return runPublisher(ctx, p), nil
		}
		return func() {}, nil
	}

	listener, baseURL, err := sidecar.Listen(p.Cfg.SidecarConfig)
	if err != nil {
		return nil, err
	}
	// Without a token, anyone who reaches the listener can publish.
	if publishes && p.Cfg.Publish.Token == "" && !boundIP(listener).IsLoopback() {
		_ = listener.Close()
		return nil, fmt.Errorf("SIDECAR_ADDR: %s is %s, which is not a loopback address: set PUBLISH_TOKEN",
			p.Cfg.SidecarAddr, listener.Addr())
	}

	handler := &sidecar.Handler{Refusals: p.Refusals}
	for _, queue := range p.Queues {
		reporter := queue.OfferReports(baseURL)
		if reporter != nil { // only queues with long work accept reports
			handler.Queues = append(handler.Queues, reporter)
		}
	}

	p.Log.Info("listening for the service", "sidecar", listener.Addr().String(), "url", baseURL)
	if !publishes {
		return serve(listener, handler, p.Log), nil
	}

	handler.Publishing = sidecar.NewPublishing(p.Cfg.Publish, p.Outbound, p.PublishMemory, p.Registry, p.Log)
	return servePublishing(ctx, listener, handler, p), nil
}

// servePublishing serves the listener with limits that suit publish requests, and runs the publisher.
// stop lets open requests finish within SHUTDOWN_GRACE, and then disconnects from the broker.
func servePublishing(ctx context.Context, listener net.Listener, handler http.Handler, p *process.Process) (stop func()) {
	publishTimeout := p.Cfg.Publish.Timeout
	server := newHTTPServer(handler, maxIdlePublishers, p.Log)
	server.ReadTimeout += publishTimeout
	server.WriteTimeout += publishTimeout
	server.MaxHeaderBytes = 2 * broker.DefaultFrameSize // so that the handler can explain the broker's limit

	stopServerWithin := startServer(server, listener)
	stopPublisher := runPublisher(ctx, p)

	// SHUTDOWN_GRACE counts from the end of ctx. If stop is called before that, it counts from that call.
	var exitDeadline time.Time
	startGracePeriod := sync.OnceFunc(func() { exitDeadline = time.Now().Add(p.Cfg.ShutdownGrace) })
	context.AfterFunc(ctx, startGracePeriod)

	return func() {
		startGracePeriod()
		timeLeft := time.Until(exitDeadline) - broker.CloseTimeout // leave time to disconnect
		longestRequest := publishTimeout + time.Second             // the second is for writing the response
		stopServerWithin(min(longestRequest, timeLeft))
		stopPublisher()
	}
}

// runPublisher runs the publisher in the background. The publisher stays connected after ctx has ended, until stop is
// called. stop waits for the disconnect for at most broker.CloseTimeout.
func runPublisher(ctx context.Context, p *process.Process) (stop func()) {
	publishCtx, disconnect := context.WithCancel(context.WithoutCancel(ctx))
	disconnected := make(chan struct{})
	go func() {
		defer close(disconnected)
		p.Outbound.Run(publishCtx)
	}()

	return func() {
		disconnect()
		select {
		case <-disconnected:
		case <-time.After(broker.CloseTimeout):
		}
	}
}
