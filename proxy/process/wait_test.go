package process

import (
	"context"
	"errors"
	"log/slog"

	"github.com/prometheus/client_golang/prometheus"

	"rabbitonce/proxy/flow"
)

var errAway = errors.New("away")

func testGate(probe func(context.Context) error) *flow.Gate {
	return flow.NewGate(flow.NewDependency("service", slog.New(slog.DiscardHandler), prometheus.NewGauge(prometheus.GaugeOpts{Name: "up"})), probe)
}
