package faults

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"rabbitonce/proxy/test/faults/check"
	"rabbitonce/proxy/test/kit/testkit"
)

// replica is one process of the program at a time, with its own ways to the others. Its process is started and ended by one
// goroutine; the rest is safe for concurrent use.
type replica struct {
	name                   string
	binary                 string
	settings               map[string]string
	logsIn                 bool
	searches               bool
	clock                  string // a file, see setClock; empty: the binary's clock cannot jump
	brokerURL, storeURL    string // through the proxies
	broker, store, service *testkit.FaultProxy
	sidecarAddr            string // kept over restarts; empty without long work
	releaseAddr            func()
	answered               atomic.Pointer[testkit.Replica] // the last process that has answered a probe

	mu        sync.Mutex
	running   *testkit.Replica
	lives     []check.Process // the last one is running's
	troubles  []error         // of processes that have ended
	startedAs int             // how many were started
}

func (r *replica) start() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.startedAs++
	name := fmt.Sprintf("%s.%d", r.name, r.startedAs)
	env := environment(name, r.brokerURL, r.storeURL, r.service.Addr)
	if r.sidecarAddr != "" {
		maps.Copy(env, jobEnvironment(r.service.Addr, r.sidecarAddr))
	}
	if r.name == "r2" { // it holds its queues while a stranger answers; the others go on sending
		maps.Copy(env, healthEnvironment(strings.Split(env["QUEUES"], ",")))
	}
	if r.logsIn {
		addLogin(env, r.service.Addr)
	}
	if r.searches {
		addSearch(env, r.service.Addr)
	}
	maps.Copy(env, r.settings)
	if r.clock != "" {
		env[clockVariable] = r.clock
	}
	running, err := testkit.StartReplica(r.binary, env)
	if err != nil {
		return err
	}
	r.running = running
	r.lives = append(r.lives, check.Process{Name: name, Life: check.Span{From: time.Now()}})
	return nil
}

// process is the name of the one that runs.
func (r *replica) process() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.lives[len(r.lives)-1].Name
}

// signalled records that the one that runs has got SIGTERM.
func (r *replica) signalled() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lives[len(r.lives)-1].Signalled = time.Now()
}

// during returns the names of the processes that lived then.
func (r *replica) during(span check.Span) []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	var names []string
	for _, p := range r.lives {
		if p.Life.From.Before(span.To) && (p.Life.To.IsZero() || p.Life.To.After(span.From)) {
			names = append(names, p.Name)
		}
	}
	return names
}

func (r *replica) current() *testkit.Replica {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.running
}

// ended records the exit of the process and the problems that it logged.
func (r *replica) ended(killed bool, troubles ...error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	life := &r.lives[len(r.lives)-1]
	life.Life.To, life.Killed = time.Now(), killed
	troubles = append(troubles, alarm(life.Name, r.running))
	r.troubles = append(r.troubles, errors.Join(troubles...))
}

// kill ends the process with SIGKILL, and starts another after a pause.
func (r *replica) kill(pause time.Duration) error {
	err := r.current().Kill()
	r.ended(true)
	return errors.Join(err, r.next(pause))
}

// terminate ends the process with SIGTERM, and starts another after a pause.
func (r *replica) terminate(pause time.Duration) error {
	running := r.current()
	young := r.answered.Load() != running
	err := running.Term()
	r.signalled()
	ctx, cancel := within() // checkShutdowns judges the time
	defer cancel()
	code, waited := running.Wait(ctx)
	if waited == nil && code != 0 && !(code == -1 && young) { // ended by the signal, before it could ask for it
		waited = fmt.Errorf("%s: exit code %d after SIGTERM:\n%s", r.process(), code, running.Logs.Tail(60))
	}
	r.ended(false, waited)
	return errors.Join(err, r.next(pause))
}

// longestShutdown is the time from SIGTERM to the exit, without lag.
const longestShutdown = grace + 5*time.Second

// checkShutdowns fails if a process outlived SIGTERM for too long.
func checkShutdowns(h *check.History) error {
	var errs []error
	for _, p := range h.Processes {
		if p.Signalled.IsZero() {
			continue
		}

		took := p.Life.To.Sub(p.Signalled)
		lag := h.Lagged(p.Name, check.Span{From: p.Signalled, To: p.Life.To})
		if took-lag > longestShutdown {
			errs = append(errs, fmt.Errorf("%s exited %v after SIGTERM, with a lag of %v", p.Name, took, lag))
		}
	}
	return errors.Join(errs...)
}

func (r *replica) next(pause time.Duration) error {
	err := r.current().Close()
	time.Sleep(pause)
	return errors.Join(err, r.start())
}

// stop stops the process for a while.
func (r *replica) stop(d time.Duration) error {
	running := r.current()
	from := time.Now()
	err := running.Pause()
	time.Sleep(d)
	err = errors.Join(err, running.Resume())
	r.mu.Lock()
	defer r.mu.Unlock()
	life := &r.lives[len(r.lives)-1]
	life.Stops = append(life.Stops, check.Span{From: from, To: time.Now()})
	return err
}

// take returns the processes that lived since the last time, and what went wrong with them.
func (r *replica) take() ([]check.Process, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	lives, err := r.lives, errors.Join(r.troubles...)
	last := lives[len(lives)-1]
	last.Stops = nil
	r.lives, r.troubles = []check.Process{last}, nil
	return lives, errors.Join(err, alarm(last.Name, r.running))
}

// alarm is an error when the process has printed what no test may pass over.
func alarm(name string, process *testkit.Replica) error {
	return alarmIn(name, process, process.Logs.Text())
}

func alarmIn(name string, process *testkit.Replica, printed string) error {
	words := append(process.Alarms(), shown(printed)...)
	if len(words) == 0 {
		return nil
	}
	const shown = 6000
	_, text, _ := strings.Cut(printed, words[0])
	return fmt.Errorf("%s printed:\n%s%s", name, words[0], text[:min(len(text), shown)])
}

func (r *replica) close() error {
	var err error
	if running := r.current(); running != nil {
		err = running.Close()
	}
	if r.releaseAddr != nil {
		r.releaseAddr()
	}
	for _, p := range []*testkit.FaultProxy{r.broker, r.store, r.service} {
		if p != nil {
			err = errors.Join(err, p.Close())
		}
	}
	return err
}
