package admin

import (
	"context"

	"rabbitonce/proxy/config"
	"rabbitonce/proxy/process"
)

// Run works until ctx ends, then drains within SHUTDOWN_GRACE and returns nil. An error means that it could not
// start. Whatever is missing otherwise, broker, store or service, is waited for.
func Serve(ctx context.Context, p *process.Process) error {
	h, err := listenHealth(p.Cfg.HealthAddr, p, p.Registry, p.Log)
	if err != nil {
		return err
	}
	defer h.close()
	defer p.History.Start()()
	ctx, quit := context.WithCancel(ctx)
	defer quit()
	a, err := listenAdmin(p, quit)
	switch {
	case err != nil && p.Cfg.AdminAddr == config.DefaultAdminAddr: // taken by the service, say, or by another sidecar
		p.Log.Warn("no orders are taken: set ADMIN_ADDR to a free address, or to none", "error", err.Error())
	case err != nil:
		return err
	}
	adminAddr := ""
	if a != nil {
		defer a.close()
		adminAddr = a.addr()
	}
	p.Listening <- h.addr()
	p.Admitting <- adminAddr
	p.Log.Info("started", "version", p.Cfg.Version, "replica", p.Holder.String(), "health", h.addr(), "admin", adminAddr, "queues", len(p.Queues))
	p.Run(ctx)
	return nil
}
