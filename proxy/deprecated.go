package proxy

import (
	"context"
	"log/slog"

	"rabbitonce/proxy/admin"
	"rabbitonce/proxy/command"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/process"
	"rabbitonce/proxy/status"
)

// Deprecated: use package config.
type (
	AdminConfig    = config.AdminConfig
	BodySource     = config.BodySource
	BrokerConfig   = config.BrokerConfig
	Config         = config.Config
	ConfigError    = config.Error
	DeadLetterMode = config.DeadLetterMode
	Ladder         = config.Ladder
	LogFormat      = config.LogFormat
	LogLevel       = config.LogLevel
	Names          = config.Names
	Ordering       = config.Ordering
	QueueConfig    = config.Queue
	ReadyParts     = config.ReadyParts
	RetryConfig    = config.Retry
	TracesConfig   = config.Traces
)

// Deprecated: use package config.
const (
	DeadLetterToQueue  = config.DeadLetterToQueue
	DeadLetterByReject = config.DeadLetterByReject
)

// Deprecated: use package status.
type (
	BrakeStatus = status.Brake
	HaltStatus  = status.Pause
	PartStatus  = status.Dependency
	QueueStatus = status.Queue
	Status      = status.Status
)

// Deprecated: use package command.
const (
	ExitOK     = command.ExitOK
	ExitFailed = command.ExitFailed
	ExitUsage  = command.ExitUsage
)

// Deprecated: use package command.
type Command = command.Command

// Deprecated: use package command.
func Commands() []Command { return command.Commands() }

// Deprecated: use package config.
func Load(environ []string, version string) (*Config, error) { return config.Load(environ, version) }

// Deprecated: use package config.
func ParseOrdering(text string) (Ordering, error) { return config.ParseOrdering(text) }

// Deprecated: use packages process and admin.
type Proxy struct {
	process *process.Process
	server  *admin.Server
}

// Deprecated: use packages process and admin.
func New(cfg *Config, log *slog.Logger) (*Proxy, error) {
	p, err := process.New(cfg, log)
	if err != nil {
		return nil, err
	}
	return &Proxy{process: p, server: admin.NewServer(p)}, nil
}

// Run serves until ctx ends, then drains.
func (p *Proxy) Run(ctx context.Context) error { return p.server.Run(ctx) }

// Addr waits for the health listener and returns its address.
func (p *Proxy) Addr() string {
	addr, _ := p.server.Addrs()
	return addr
}

// AdminAddr waits for the admin listener and returns its address, or "" if there is none.
func (p *Proxy) AdminAddr() string {
	_, addr := p.server.Addrs()
	return addr
}

// Status returns the content of /status.
func (p *Proxy) Status() Status { return p.process.Status() }
