// Package host is what a command takes from the machine it runs on, other than its arguments, environment and output.
// A simulation replaces it, to run the command line without sockets and signals.
package host

import (
	"context"
	"io"
	"io/fs"
	"net"
	"os"
	"os/signal"
	"syscall"

	"rabbitonce/proxy/config"
)

// Host is the machine on which a command runs. The zero value is the real one.
type Host struct {
	// Adjust changes each configuration that the command reads, such as its ways to the broker, store and service.
	Adjust func(*config.Config)
	// Dial connects to the listeners of a running process. Default: TCP.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// Input is standard input. Default: that of the process.
	Input io.Reader
	// Notify stands in for [signal.NotifyContext]. If it is set, the signals of the process are left alone.
	Notify func(context.Context, ...os.Signal) (context.Context, context.CancelFunc)
	// ControlGroup holds the files that report the container's memory. Default: /sys/fs/cgroup.
	ControlGroup fs.FS
	// Columns, unless 0, makes the output a terminal of this width.
	Columns int
	// NewFolder, if not nil, returns a folder for backups, in place of the current one.
	NewFolder func() string
	// NoPackagedSettings hides the settings file that the system packages install.
	NoPackagedSettings bool
}

// Load is [config.Load] on this host.
func (h Host) Load(environ []string, version string) (*config.Config, error) {
	cfg, err := config.Load(environ, version)
	if err == nil && h.Adjust != nil {
		h.Adjust(cfg)
	}
	return cfg, err
}

// Parse is [config.Parse] on this host.
func (h Host) Parse(environ []string) (*config.Config, []config.Problem) {
	cfg, problems := config.Parse(environ)
	if h.Adjust != nil {
		h.Adjust(cfg)
	}
	return cfg, problems
}

// BackupFolder returns where backups go by default. "" is the current folder.
func (h Host) BackupFolder() string {
	if h.NewFolder != nil {
		return h.NewFolder()
	}
	return ""
}

// Stdin returns standard input.
func (h Host) Stdin() io.Reader {
	if h.Input != nil {
		return h.Input
	}
	return os.Stdin
}

// NotifyContext is [signal.NotifyContext] on this host.
func (h Host) NotifyContext(ctx context.Context, signals ...os.Signal) (context.Context, context.CancelFunc) {
	if h.Notify != nil {
		return h.Notify(ctx, signals...)
	}
	return signal.NotifyContext(ctx, signals...)
}

// SurviveClosedOutput makes a write to a closed standard output return an error, instead of ending the process.
func (h Host) SurviveClosedOutput() {
	if h.Notify == nil {
		signal.Ignore(syscall.SIGPIPE)
	}
}
