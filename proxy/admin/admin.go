package admin

import (
	"fmt"
	"log/slog"
	"net"
	"net/http"

	"rabbitonce/proxy/config"
	"rabbitonce/proxy/pipeline"
	"rabbitonce/proxy/process"
	"rabbitonce/proxy/status"
)

// admin takes orders for the running process. It listens on loopback, or asks for a token: see guard.
type Admin struct {
	Proxy *process.Process
	Guard guard
	Log   *slog.Logger
	Stop  func() // ends the process as SIGTERM does
}

// listenAdmin serves ADMIN_ADDR; nil when there is to be no such listener.
func listenAdmin(p *process.Process, stop func()) (*listener, error) {
	cfg := p.Cfg.AdminConfig
	if cfg.AdminAddr == "" || cfg.AdminAddr == config.AdminOff {
		return nil, nil
	}
	a := &Admin{Proxy: p, Guard: NewGuard(cfg.AdminToken), Log: p.Log, Stop: stop}
	l, err := openListener("ADMIN_ADDR", cfg.AdminAddr, AdminRoutes(a), p.Log)
	if err != nil {
		return nil, fmt.Errorf("%w (the containers of a pod share their loopback: give each process its own ADMIN_ADDR, or none)", err)
	}
	if tcp, ok := l.listener.Addr().(*net.TCPAddr); ok && a.Guard.open && !tcp.IP.IsLoopback() {
		l.close()
		return nil, fmt.Errorf("ADMIN_ADDR: %s is %s, which is no loopback address: set ADMIN_TOKEN", cfg.AdminAddr, tcp.IP)
	}
	return l, nil
}

// queueAnswer is what is answered about one queue.
type QueueAnswer struct {
	Queue status.Queue `json:"queue"`
}

// queuesAnswer is what is answered about all.
type QueuesAnswer struct {
	State  string         `json:"state"`
	Queues []status.Queue `json:"queues"`
}

func (a *Admin) listQueues(_ http.ResponseWriter, r *http.Request) (any, error) {
	if _, err := options(r); err != nil {
		return nil, err
	}
	return a.queues(), nil
}

func (a *Admin) queues() QueuesAnswer {
	s := a.Proxy.Status()
	return QueuesAnswer{State: s.State, Queues: s.Queues}
}

// queue finds the queue that the path names.
func (a *Admin) queue(r *http.Request) (*pipeline.Queue, error) {
	name, err := pathValue(r, "queue")
	if err != nil {
		return nil, err
	}
	for _, q := range a.Proxy.Queues {
		if q.Config().Name == name {
			return q, nil
		}
	}
	return nil, problem(http.StatusNotFound, "%q is none of QUEUES (%s)", name, a.Proxy.Cfg.QueueNames.List())
}

// pause answers at once, or with wait=true when nothing of the queue is under way.
func (a *Admin) pause(w http.ResponseWriter, r *http.Request) (any, error) {
	q, err := a.queue(r)
	if err != nil {
		return nil, err
	}
	query, err := options(r, "wait")
	if err != nil {
		return nil, err
	}
	wait, err := flagOption(query, "wait")
	if err != nil {
		return nil, err
	}
	q.Pause(status.PauseAdmin)
	if wait {
		takeYourTime(w)
		if err := q.Pauses().WaitDrained(r.Context()); err != nil {
			return nil, err
		}
	}
	return QueueAnswer{q.Status()}, nil
}

// resume takes every reason away, and ends the brake's pause: a person knows better.
func (a *Admin) resume(_ http.ResponseWriter, r *http.Request) (any, error) {
	q, err := a.queue(r)
	if err != nil {
		return nil, err
	}
	if _, err := options(r); err != nil {
		return nil, err
	}
	q.Resume(status.PauseReasons()...)
	q.SkipBrakeWait()
	return QueueAnswer{q.Status()}, nil
}

func (a *Admin) drain(w http.ResponseWriter, r *http.Request) (any, error) {
	if _, err := options(r); err != nil {
		return nil, err
	}
	takeYourTime(w)
	for _, q := range a.Proxy.Queues {
		q.Pause(status.PauseDrain)
	}
	if err := a.Proxy.WaitDrained(r.Context()); err != nil {
		return nil, err
	}
	return a.queues(), nil
}

// undoDrain lets those queues go on that nobody has paused for another reason.
func (a *Admin) undoDrain(_ http.ResponseWriter, r *http.Request) (any, error) {
	if _, err := options(r); err != nil {
		return nil, err
	}
	for _, q := range a.Proxy.Queues {
		q.Resume(status.PauseDrain)
	}
	return a.queues(), nil
}

func (a *Admin) quit(_ http.ResponseWriter, r *http.Request) (any, error) {
	if _, err := options(r); err != nil {
		return nil, err
	}
	a.Log.Info("asked to end by POST /quit")
	a.Stop()
	return stoppingAnswer{true}, nil
}

// stoppingAnswer is what is answered by a process that ends.
type stoppingAnswer struct {
	Stopping bool `json:"stopping"`
}

// levelAnswer is what is answered, and asked, about the level of the log.
type LevelAnswer struct {
	Level string `json:"level"`
}

func (a *Admin) showLevel(_ http.ResponseWriter, r *http.Request) (any, error) {
	if _, err := options(r); err != nil {
		return nil, err
	}
	return LevelAnswer{a.Proxy.Cfg.LogLevelNow().String()}, nil
}

func (a *Admin) setLevel(_ http.ResponseWriter, r *http.Request) (any, error) {
	if _, err := options(r); err != nil {
		return nil, err
	}
	var asked LevelAnswer
	if err := readBody(r, &asked); err != nil {
		return nil, err
	}
	var level config.LogLevel
	if err := level.EnvDecode(asked.Level); err != nil {
		return nil, problem(http.StatusBadRequest, "level: %v", err)
	}
	a.Log.Info("log level changed", "level", level.String())
	a.Proxy.Cfg.SetLogLevel(level)
	return LevelAnswer{level.String()}, nil
}
