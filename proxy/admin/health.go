package admin

import (
	"fmt"
	"log/slog"

	"github.com/prometheus/client_golang/prometheus"

	"rabbitonce/proxy/process"
)

// listenHealth serves probes, status and metrics: probes pass before anything else is connected.
func listenHealth(addr string, p *process.Process, metrics prometheus.Gatherer, log *slog.Logger) (*listener, error) {
	l, err := openListener("HEALTH_ADDR", addr, healthRoutes(p, metrics), log)
	if err != nil {
		return nil, fmt.Errorf("%w (if another rabbitonce has the address, give this one another)", err)
	}
	return l, nil
}
