package flow

import (
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"rabbitonce/proxy/status"
)

// Dependency is one thing that the program depends on, up or down with a reason, as /status, the log and a gauge show it.
// A part starts down. Safe for concurrent use.
type Dependency struct {
	name  string // "store", "broker", "service of queue orders": in log lines
	log   *slog.Logger
	gauge prometheus.Gauge // 1 while up

	mu      sync.Mutex
	isUp    bool
	problem string
	why     string // of the problem, where it has a reason out of a closed set
	since   time.Time
	logged  time.Time // when a reason was last logged
	said    string    // and which
}

// quietFor is how long a part that is down says nothing more when the words of its problem change, as they do with
// each operation that fails.
const quietFor = 10 * time.Second

// NewQuietDependency makes a part that is taken as up until it fails, without a word.
func NewQuietDependency(name string, log *slog.Logger, gauge prometheus.Gauge) *Dependency {
	gauge.Set(1)
	return &Dependency{name: name, log: log, gauge: gauge, isUp: true, since: time.Now()}
}

func NewDependency(name string, log *slog.Logger, gauge prometheus.Gauge) *Dependency {
	return &Dependency{name: name, log: log, gauge: gauge, problem: status.NotReachedYet, since: time.Now()}
}

func (p *Dependency) Up() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.isUp {
		return
	}
	p.log.Info("up", "part", p.name, "after", time.Since(p.since).Round(time.Millisecond).String())
	p.isUp, p.problem, p.why, p.since = true, "", "", time.Now()
	p.gauge.Set(1)
}

// down notes the reason. It is logged when the part goes down and, not too often, when it changes.
func (p *Dependency) Down(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	words, why := err.Error(), ""
	if reason, ok := errors.AsType[interface {
		error
		Why() string
	}](err); ok {
		why = reason.Why()
	}
	if p.isUp {
		p.since = time.Now()
	}
	if p.isUp || p.said != words && time.Since(p.logged) > quietFor {
		p.logged, p.said = time.Now(), words
		attributes := []any{"part", p.name, "error", words}
		if why != "" {
			attributes = append(attributes, "why", why)
		}
		p.log.Warn("waiting", attributes...)
	}
	p.isUp, p.problem, p.why = false, words, why
	p.gauge.Set(0)
}

// rest notes that the part is not wanted up for now, without a word and without a problem that a person should look at.
// reasoned is an error with a reason out of a closed set.
type reasoned interface {
	error
	Why() string
}

func (p *Dependency) Rest(reason reasoned) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.isUp {
		p.since = time.Now()
	}
	p.isUp, p.problem, p.why, p.said = false, reason.Error(), reason.Why(), ""
	p.gauge.Set(0)
}

func (p *Dependency) Status() status.Dependency {
	p.mu.Lock()
	defer p.mu.Unlock()
	return status.Dependency{Up: p.isUp, Problem: p.problem, Why: p.why, Since: p.since.UTC()}
}
