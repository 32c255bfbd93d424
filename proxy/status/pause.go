package status

import (
	"fmt"
	"strings"
	"time"

	"rabbitonce/proxy/output/remedy"
)

// Pause is a requested pause of a queue.
type Pause struct {
	Why   string    `json:"why"` // a PauseReason
	Since time.Time `json:"since"`

	// Only for PauseAllReplicas:
	Until  time.Time `json:"until,omitzero"`   // from --for
	Reason string    `json:"reason,omitempty"` // from --reason
}

// Detail gives the start of a pause, and its end and reason if it has them.
func (p Pause) Detail() string {
	text := "since " + p.Since.Format(time.RFC3339)
	if !p.Until.IsZero() {
		text += " until " + p.Until.Format(time.RFC3339)
	}
	if p.Reason != "" {
		text += fmt.Sprintf(", reason %q", p.Reason)
	}
	return text
}

// FindPause returns a pointer to the element of pauses that has this reason, or nil.
func FindPause(pauses []Pause, reason PauseReason) *Pause {
	for i := range pauses {
		if pauses[i].Why == reason.String() {
			return &pauses[i]
		}
	}
	return nil
}

// PauseReason is the request that paused a queue: `why` in /status and in the metric queue_paused.
type PauseReason uint8

const (
	PauseAdmin       PauseReason = iota // POST /queues/{queue}/pause
	PauseDrain                          // POST /drain
	PausePreStop                        // GET /drain on HEALTH_ADDR, from loopback
	PauseAllReplicas                    // rabbitonce pause --all-replicas, through the store
)

// PreStopPause is how long PausePreStop outlasts its request. It exceeds the grace period of the charts' pods, which a
// service that ignores SIGTERM uses up.
const PreStopPause = 2 * time.Minute

// pauseTexts describes each PauseReason.
var pauseTexts = [...]struct {
	name, what string
	remedy     remedy.Text
}{
	PauseAdmin: {
		name:   "admin",
		what:   "an operator paused the queue with rabbitonce pause",
		remedy: "run `rabbitonce resume QUEUE`",
	},
	PauseDrain: {
		name:   "drain",
		what:   "an operator drained the process with rabbitonce drain",
		remedy: "run `rabbitonce drain --undo`, or `rabbitonce resume QUEUE`",
	},
	PausePreStop: {
		name:   "pre-stop",
		what:   "the service is about to stop (GET /drain)",
		remedy: "it resumes by itself after 2 minutes",
	},
	PauseAllReplicas: {
		name:   "all-replicas",
		what:   "paused on all replicas",
		remedy: "if the pause is no longer needed, run `rabbitonce resume QUEUE --all-replicas`",
	},
}

// PauseReasons lists the reasons that apply to one replica: all but PauseAllReplicas.
func PauseReasons() []PauseReason { return []PauseReason{PauseAdmin, PauseDrain, PausePreStop} }

func (r PauseReason) String() string { return pauseTexts[r].name }

// PausedText says in one line why a queue is paused and how to resume it.
func PausedText(queue string, reasons []PauseReason) string {
	var parts []string
	for _, reason := range reasons {
		advice := pauseTexts[reason].remedy.ForQueue(queue)
		parts = append(parts, fmt.Sprintf("paused (%s): %s", reason, advice))
	}
	return strings.Join(parts, "; ")
}

// pausedOnRequest returns a notice if the queue is paused. Of several pauses, it describes that of all replicas,
// or else the first.
func pausedOnRequest(s *Snapshot) *Notice {
	if len(s.Paused) == 0 {
		return nil
	}

	if pause := FindPause(s.Paused, PauseAllReplicas); pause != nil {
		return allReplicasNotice(pause)
	}

	pause := s.Paused[0]
	notice := &Notice{
		Meanwhile: "Requests in flight finish and are recorded. All other messages stay in the queue or go to other replicas.",
		Remedy:    "If the pause is no longer needed, run `rabbitonce resume QUEUE` or restart the process.",
		Since:     pause.Since,
		expected:  true,
	}
	for _, text := range pauseTexts {
		if text.name == pause.Why {
			notice.What = text.what
		}
	}

	switch pause.Why {
	case PauseDrain.String():
		notice.Remedy = "If the pause is no longer needed, " + pauseTexts[PauseDrain].remedy + "."
	case PausePreStop.String():
		notice.Meanwhile += " The queue resumes by itself after 2 minutes."
	}
	return notice
}

func allReplicasNotice(pause *Pause) *Notice {
	texts := pauseTexts[PauseAllReplicas]

	return &Notice{
		What:      texts.what + " " + pause.Detail(),
		Meanwhile: "Requests in flight finish. Other messages wait, unless another program consumes them. A restart does not end the pause.",
		Remedy:    "If the pause is no longer needed, run `rabbitonce resume QUEUE --all-replicas`.",
		Since:     pause.Since,
		expected:  true,
	}
}
