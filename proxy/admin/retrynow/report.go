package retrynow

import (
	"slices"
	"strings"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/output"
	"rabbitonce/proxy/output/remedy"
	"rabbitonce/proxy/pipeline/replicas"
	"rabbitonce/proxy/status"
)

// Report is the result of a run. Its counts are of the message IDs in wait queues.
type Report struct {
	Queue string `json:"queue"`

	BroughtForward int `json:"brought_forward"`
	Deferred       int `json:"deferred"`        // keep waiting, because the service may have named the time
	UnknownOutcome int `json:"unknown_outcome"` // keep waiting, because a request may still be running
	Others         int `json:"others"`          // have no retry in the store
	Unread         int `json:"unread"`          // because the run has stopped early

	Replicas int           `json:"replicas"` // have ended the brake's pause and the waits in their process
	Notes    []remedy.Text `json:"notes,omitempty"`

	paused bool            // on all replicas
	steps  []time.Duration // of the wait queues, once all were read
}

// count counts a message by its record, as Hasten has left it.
func (r *Report) count(after dedup.Sighting, hastened bool) {
	record := after.Record
	isDue := !record.NotBefore.After(after.Now) // as with a retry that the brake has held

	switch {
	case record.State != dedup.StateWaiting:
		r.Others++
	case hastened || isDue:
		r.BroughtForward++
	case record.Unknown > 0:
		r.UnknownOutcome++
	default:
		r.Deferred++
	}
}

// addAnswers counts the replicas that have obeyed, and names the others.
func (r *Report) addAnswers(answers replicas.RetryAnswers) {
	r.Replicas = len(answers.Obeyed)
	r.paused = answers.Paused

	if len(answers.Silent) > 0 {
		r.notef("these replicas have not confirmed the request: %s",
			hostsOf(answers.Silent))
	}
}

// addObstacles says what keeps the retries from being sent. consumers is the broker's count for the source queue.
func (r *Report) addObstacles(running []status.Replica, consumers int) {
	if braked := inState(running, replicas.Braked); len(braked) > 0 {
		r.notef("the brake stays on until a message succeeds, and none has yet on: %s. To see why, run this there: %s",
			hostsOf(braked), remedy.Command("inspect", []string{r.Queue}))
	}

	stopped := inState(running, replicas.Waiting, replicas.Pausing, replicas.Paused)
	allStopped := len(running) > 0 && len(stopped) == len(running)

	switch {
	case r.paused:
		r.notef("nothing is sent while all replicas are paused. To end the pause: %s", replicas.ResumeCommand(r.Queue))
	case allStopped || consumers == 0:
		r.notef("nothing is sent while no replica consumes the queue. To see their states: %s",
			remedy.Command("replicas", []string{r.Queue}))
	case len(running) == 0:
		r.notef("the queue has consumers, but no replica is registered in this store: give this command their settings")
	}
}

func (r *Report) notef(format remedy.Text, args ...any) {
	r.Notes = append(r.Notes, remedy.Sprintf(format, args...))
}

// Commands returns what the notes and errors of a run can suggest. The admin API returns those as plain text.
func Commands(queue string) []remedy.Text {
	name := []string{queue}

	return []remedy.Text{
		remedy.Command("resume", name), remedy.Command("inspect", name), remedy.Command("replicas", name),
		remedy.Command("retry-now", name, "--force"), replicas.ResumeCommand(queue),
	}
}

func inState(list []status.Replica, states ...replicas.State) (found []status.Replica) {
	for _, replica := range list {
		if slices.Contains(states, replicas.State(replica.State)) {
			found = append(found, replica)
		}
	}
	return found
}

func hostsOf(list []status.Replica) string {
	hosts := make([]string, len(list))
	for i, replica := range list {
		hosts[i] = replica.Host
	}
	return strings.Join(hosts, ", ")
}

// Headline says what was done. Messages that wait in a replica are not counted, so 0 would read like a failure.
func (r *Report) Headline() string {
	if r.onlyEndedWaits() {
		return r.describeReplicas()
	}
	return output.Plural(r.BroughtForward, "message") + " brought forward from wait queues"
}

func (r *Report) onlyEndedWaits() bool { return r.BroughtForward == 0 && r.Replicas > 0 }

func (r *Report) describeReplicas() string {
	return "any pause of the brake, and the waits of failed messages, are ended in " + output.Plural(r.Replicas, "replica")
}

// Details says what else was done, and what still waits.
func (r *Report) Details() (lines []string) {
	if r.Replicas > 0 && !r.onlyEndedWaits() {
		lines = append(lines, r.describeReplicas())
	}

	for _, kept := range []struct {
		count int
		text  string
	}{
		{r.Deferred, "still waiting, because the service has deferred them and may have named the time"},
		{r.UnknownOutcome, "still waiting, because a request had an unknown outcome"},
		{r.Others, "without a retry in the store, such as duplicates and messages sent without a claim"},
		{r.Unread, "not read"},
	} {
		if kept.count > 0 {
			lines = append(lines, kept.text+": "+output.Number(kept.count))
		}
	}

	if len(r.steps) > 0 {
		lines = append(lines, "wait queues read: "+joinSteps(r.steps)+"; for those of an earlier RETRY_BACKOFF, run retry-now with that value")
	}
	return lines
}

func joinSteps(steps []time.Duration) string {
	names := make([]string, len(steps))
	for i, step := range steps {
		names[i] = config.ShortDuration(step)
	}
	return strings.Join(names, ", ")
}
