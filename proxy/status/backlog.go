package status

import (
	"time"

	"rabbitonce/proxy/output"
	"rabbitonce/proxy/output/remedy"
)

// The conditions in this file concern the queue as a whole. Package backlog finds them.

// resumeGrace is how long package backlog may need to see that a queue moves again, if the first request is slow.
const resumeGrace = 2 * time.Minute

// notMoving returns a notice if ready messages have long stood still, unless this replica is stopped for a known cause.
func notMoving(s *Snapshot) *Notice {
	if !s.Backlog.NotMoving {
		return nil
	}

	if s.isHeld() || !s.Consumer.Up || s.hasJustResumed() {
		return nil
	}

	notice := &Notice{
		What:      "the queue is not moving",
		Meanwhile: "Messages wait in the queue. No replica has finished one for 10 minutes, and no other consumer seems to take any.",
		Remedy:    "Look for a consumer that hangs: " + s.rabbitmqctl("list_consumers") + " shows the active ones.",
		Said:      s.backlogText(),
	}
	if s.Brake != nil || s.Memory != nil || alarmHoldsRetries(s) != nil {
		notice.Severity = SeverityWarning // leaves the headline to the cause
	}
	return notice
}

// hasJustResumed reports whether a standstill may be that of an outage which has ended. The brake restarts the consumer
// without any outage.
func (s *Snapshot) hasJustResumed() bool {
	consumerIsNew := s.Brake == nil && time.Since(s.Consumer.Since) < resumeGrace
	return consumerIsNew || time.Since(s.Service.Since) < resumeGrace
}

// fallingBehind returns a notice if a large backlog moves, but does not shrink.
func fallingBehind(s *Snapshot) *Notice {
	if !s.Backlog.FallingBehind || s.Backlog.NotMoving {
		return nil
	}

	return &Notice{
		What:      "the queue is falling behind",
		Meanwhile: "New messages wait behind a backlog that does not shrink. A TTL or a length limit can delete them.",
		Remedy:    s.backlogAdvice(),
		Said:      s.backlogText(),
	}
}

// backlogAdvice never advises more requests to a service whose requests fail.
func (s *Snapshot) backlogAdvice() remedy.Text {
	if s.Brake != nil || s.Symptoms.MostRequestsFail {
		return "Requests fail, so repair that first."
	}
	return "Unless this is a planned import, check whether the service has idle workers. If so, raise FORWARD_CONCURRENCY or FORWARD_RATE."
}

// otherConsumers returns a notice if the queue has long had a consumer that is no replica.
func otherConsumers(s *Snapshot) *Notice {
	if s.Backlog.OtherConsumers == 0 {
		return nil
	}

	return &Notice{
		What:      "the queue has a consumer that is not a replica",
		Meanwhile: "The messages that it takes are not checked against this store. If it hangs, it keeps them.",
		Remedy: "During a migration, this is expected. Otherwise find it with " + s.rabbitmqctl("list_consumers") + ", and stop it. " +
			"If it is a rabbitonce, give all replicas the same store, DEDUP_PREFIX and DEDUP_CONSUMER.",
		Said: output.Plural(s.Backlog.OtherConsumers, "consumer") + " not registered in this store",
	}
}

// backlogText says how large the backlog is, and how long it will take, as far as that is known.
func (s *Snapshot) backlogText() string {
	if s.Backlog.Ready == nil {
		return ""
	}

	text := output.Plural(*s.Backlog.Ready, "message") + " ready"
	if workTime := s.Backlog.WorkTime(); workTime > 0 {
		text += ", which will take about " + output.Duration(workTime)
	}
	return text
}

// rabbitmqctl returns a command of that tool for the queue's vhost.
func (s *Snapshot) rabbitmqctl(command string) remedy.Text {
	return remedy.Shell("rabbitmqctl " + command + " -p " + output.ShellQuote(s.Vhost))
}
