package admin

import (
	"net/http"

	"rabbitonce/proxy/config"
	"rabbitonce/proxy/process"
	"rabbitonce/proxy/status"
)

// api has the handlers of the admin API.
type api struct {
	*process.Process
	stop func() // ends the process as SIGTERM does
}

// QueueAnswer is the response to pause and resume.
type QueueAnswer struct {
	Queue status.Queue `json:"queue"`
}

// QueuesAnswer is the response of /queues and /drain.
type QueuesAnswer struct {
	State  string         `json:"state"`
	Queues []status.Queue `json:"queues"`
}

func (a *api) listQueues(*request) (any, error) {
	s := a.Status()
	return QueuesAnswer{State: s.State, Queues: s.Queues}, nil
}

// pause responds at once, or with wait=true when the queue has nothing in flight.
func (a *api) pause(r *request) (any, error) {
	var wait bool
	if err := r.option("wait", &wait); err != nil {
		return nil, err
	}
	r.queue.Pause(status.PauseAdmin)
	if wait {
		clearDeadlines(r.w)
		if err := r.queue.Pauses().WaitDrained(r.Context()); err != nil {
			return nil, err
		}
	}
	return QueueAnswer{r.queue.Status()}, nil
}

// resume ends every pause of the queue, including the brake's. With release_brake=true it turns the brake off.
func (a *api) resume(r *request) (any, error) {
	var release bool
	if err := r.option("release_brake", &release); err != nil {
		return nil, err
	}
	if release {
		r.queue.ReleaseBrake()
	}
	r.queue.Resume(status.PauseReasons()...)
	r.queue.SkipBrakeWait()
	return QueueAnswer{r.queue.Status()}, nil
}

func (a *api) drain(r *request) (any, error) {
	clearDeadlines(r.w)
	for _, q := range a.Queues {
		q.Pause(status.PauseDrain)
	}
	if err := a.WaitDrained(r.Context()); err != nil {
		return nil, err
	}
	return a.listQueues(r)
}

// undoDrain resumes the queues that are not also paused for another reason.
func (a *api) undoDrain(r *request) (any, error) {
	for _, q := range a.Queues {
		q.Resume(status.PauseDrain)
	}
	return a.listQueues(r)
}

type stoppingAnswer struct {
	Stopping bool `json:"stopping"`
}

func (a *api) quit(*request) (any, error) {
	a.Log.Info("shutdown requested by POST /quit")
	a.stop()
	return stoppingAnswer{true}, nil
}

// LevelAnswer is the request and response body of /log-level.
type LevelAnswer struct {
	Level string `json:"level"`
}

func (a *api) showLevel(*request) (any, error) { return LevelAnswer{a.Cfg.LogLevelNow().String()}, nil }

func (a *api) setLevel(r *request) (any, error) {
	var asked LevelAnswer
	if err := readBody(r.Request, &asked); err != nil {
		return nil, err
	}
	var level config.LogLevel
	if err := level.EnvDecode(asked.Level); err != nil {
		return nil, errorf(http.StatusBadRequest, "level: %v", err)
	}
	a.Log.Info("log level changed", "level", level.String())
	a.Cfg.SetLogLevel(level)
	return LevelAnswer{level.String()}, nil
}
