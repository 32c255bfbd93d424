package pipeline

import (
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/status"
)

// pause halts the queue for a reason.
func (q *Queue) Pause(r status.PauseReason) {
	if q.pause.Begin(r) {
		q.Log.Info("paused", "why", r.String())
	}
}

// resume takes reasons away.
func (q *Queue) Resume(reasons ...status.PauseReason) {
	for _, r := range q.pause.End(reasons...) {
		q.Log.Info("resumed", "why", r.String())
	}
}

// Dependencies are what one queue needs besides the store.
type Dependencies struct{ Consumer, Service, DeadLetters, WaitQueues *flow.Dependency }

func (q *Queue) Dependencies() Dependencies {
	return Dependencies{q.consumer, q.serviceGate.Dependency, q.letters, q.Parking.Part}
}
func (q *Queue) Config() config.Queue                       { return q.cfg }
func (q *Queue) Pauses() *flow.Pause                        { return q.pause }
func (q *Queue) ServiceGate() *flow.Gate                    { return q.serviceGate }
func (q *Queue) Counts() status.Counts                      { return q.Metrics.Counts() }
func (q *Queue) InFlightRequests() []status.InFlightRequest { return q.UnderWay.List() }
func (q *Queue) MissingIDDeadLetters() int64                { return q.Undone.Nameless.Load() }
func (q *Queue) Close() {
	q.Service.Close()
	q.Broker.Close()
}

func (q *Queue) SkipBrakeWait() {
	if q.Throttle.Hurry() {
		q.Log.Info("the brake's pause was ended on request: the next message is tried now")
	}
}
