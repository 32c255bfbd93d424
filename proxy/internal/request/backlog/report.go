package backlog

import (
	"time"

	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/internal/base/remedy"
)

// Report is the result of the latest round, as /status shows it.
type Report struct {
	Ready          *int    `json:"ready,omitempty"`        // nil if the broker gave no count
	WorkSeconds    float64 `json:"work_seconds,omitempty"` // how long the ready messages will take; 0 if that is unknown
	FallingBehind  bool    `json:"falling_behind"`
	NotMoving      bool    `json:"not_moving"`
	OtherConsumers int     `json:"other_consumers"` // lasting ones that are no replicas; always 0 in observe mode

	Working bool `json:"-"` // this replica has a good reason to settle nothing
}

// WorkTime returns roughly how long the ready messages will take, or 0 if that is unknown or under half a minute.
func (r Report) WorkTime() time.Duration {
	const longest = 10 * 365 * 24 * time.Hour // a Duration ends at 292 years

	seconds := min(r.WorkSeconds, longest.Seconds())
	return (time.Duration(seconds) * time.Second).Round(time.Minute)
}

// BehindRemedy says what to do about a queue that is falling behind.
const BehindRemedy = "If requests fail, repair that first. If the service can take more, raise FORWARD_CONCURRENCY or FORWARD_RATE, " +
	"or add replicas unless the queue has a single active consumer. During a planned import, wait."

// StallRemedy says what to do about a queue that is not moving.
func StallRemedy(vhost string) remedy.Text {
	return "Find the active consumers with " + listConsumers(vhost) + ". Restart or stop another program that hangs. " +
		"If the service of one replica is broken, run `rabbitonce pause QUEUE` on that replica, so that another takes over."
}

// StrangerRemedy says what to do about a consumer that is no replica.
func StrangerRemedy(vhost string) remedy.Text {
	return "During a migration, this is expected. Otherwise find it with " + listConsumers(vhost) + ", and stop it. " +
		"If it is a rabbitonce, give all replicas the same store, DEDUP_PREFIX and DEDUP_CONSUMER."
}

func listConsumers(vhost string) remedy.Text {
	return remedy.Shell("rabbitmqctl list_consumers -p " + answer.ShellQuote(vhost))
}

// logChanges logs the beginning and the end of each condition.
func (w *Watch) logChanges(before, now Report) {
	log := w.opts.Log
	vhost := w.opts.Vhost

	// A condition begins only in a round that has a count.
	if now.NotMoving && !before.NotMoving {
		log.Warn("the queue is not moving", "ready", *now.Ready, "hint", StallRemedy(vhost).ForQueue(w.opts.Queue.Name))
	}
	if now.FallingBehind && !before.FallingBehind {
		log.Warn("the queue is falling behind", "ready", *now.Ready, "hint", BehindRemedy)
	}
	if before.warnsOfBacklog() && !now.warnsOfBacklog() {
		log.Info("the warning about the backlog has ended")
	}

	if now.OtherConsumers > 0 && before.OtherConsumers == 0 {
		log.Warn("the queue has a consumer that is not a replica", "consumers", now.OtherConsumers, "hint", StrangerRemedy(vhost))
	}
	if now.OtherConsumers == 0 && before.OtherConsumers > 0 {
		log.Info("the warning about other consumers has ended")
	}
}

func (r Report) warnsOfBacklog() bool { return r.NotMoving || r.FallingBehind }
