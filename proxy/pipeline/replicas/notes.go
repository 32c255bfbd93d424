package replicas

import (
	"fmt"
	"slices"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/broker/policy"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/output/remedy"
)

// OthersRemedy says what to do about consumers that are not registered in the store.
const OthersRemedy remedy.Text = "unless you are migrating, find them with `rabbitmqctl list_consumers`, and stop them. " +
	"If one is a rabbitonce, give all replicas the same store, DEDUP_PREFIX and DEDUP_CONSUMER, or duplicates are processed twice"

const unlistedNote = "workers that poll the queue, such as Symfony Messenger, cannot be detected, and do not obey a pause of all replicas"

// disobeyingText says how to stop the consumers that do not obey a pause. The broker no longer counts a consumer that
// is finishing its work, so the operator has to wait for that work.
func disobeyingText(others int) remedy.Text {
	return remedy.Sprintf("%d other consumer(s) do not obey it, and this command cannot see their work in flight. "+
		"Stop each, and wait until it has exited", others)
}

// OthersText describes the consumers that are not registered in the store.
func OthersText(others int) string {
	return fmt.Sprintf("%d other consumer(s) are not registered in this store, and do not obey a pause of all replicas", others)
}

// PauseCommand returns the command that pauses all replicas.
func PauseCommand(queue string) remedy.Text {
	return remedy.Command("pause", []string{queue}, "--all-replicas")
}

// ResumeCommand returns the command that ends the pause of all replicas.
func ResumeCommand(queue string) remedy.Text {
	return remedy.Command("resume", []string{queue}, "--all-replicas")
}

// rowNotes says what a list of replicas leaves out. others counts the broker's consumers that have no row.
func rowNotes(found reading, others int) []remedy.Text {
	notes := []remedy.Text{unlistedNote}
	if others > 0 {
		notes = []remedy.Text{remedy.Prose(OthersText(others)), OthersRemedy}
	}

	if len(found.rows) == 0 {
		notes = append(notes, "no replica is registered. If some are running, give this command their settings")
	}

	worksWithoutStore := func(r row) bool { return r.storeOptional }
	if slices.ContainsFunc(found.rows, worksWithoutStore) {
		notes = append(notes, "with DEDUP_MODE=observe or DEDUP_ON_STORE_DOWN=forward, "+
			"a replica that cannot reach the store misses a pause of all replicas")
	}

	unanswered := 0
	for _, row := range found.rows {
		if row.isLive(found.now) || found.now.Before(row.busyUntil) { // the count of any other row no longer falls
			unanswered += row.unanswered
		}
	}
	for _, note := range unansweredNotes(unanswered) {
		notes = append(notes, remedy.Prose(note))
	}
	return notes
}

// unansweredNotes warns of requests that are no longer counted as in flight, if there are any.
func unansweredNotes(requests int) []string {
	if requests == 0 {
		return nil
	}
	return []string{fmt.Sprintf("%d recent request(s) timed out or got no clear answer, "+
		"and may still be running in the service", requests)}
}

// clocksNote says when the limits are reached that a pause does not stop. since is the start of the pause.
func clocksNote(queue *config.Queue, since time.Time) string {
	const format = "RETRY_MAX_AGE and DEDUP_RETENTION keep running. " +
		"By %s, messages that were tried before the pause have no retry left. " +
		"By %s, duplicates of earlier messages are no longer recognised"

	after := func(limit time.Duration) string { return since.Add(limit).UTC().Format(time.RFC3339) }
	return fmt.Sprintf(format, after(queue.Retry.MaxAge), after(queue.Dedup.Retention))
}

// continuingNotes names the configured features that a pause does not stop.
func continuingNotes(cfg *config.Config, queue *config.Queue) []string {
	var notes []string
	if queue.Forward.LongWork() {
		notes = append(notes, "jobs that the service has accepted continue")
	}
	if cfg.Publish.Enabled() {
		notes = append(notes, "publishing and the outbox continue")
	}
	return notes
}

// DrainNotes says what can go wrong although this replica has stopped the queue.
func (m *Member) DrainNotes(verdict *policy.Verdict) []string {
	const expiresDespiteReplicas = false // only decides between losses and cautions, and both are shown
	risks := risksOf(verdict, m.opts.Queue.Name, expiresDespiteReplicas)

	return slices.Concat(unansweredNotes(m.Gate.counts().unanswered), risks.losses, risks.cautions)
}

// LocalPauseNotes says what a pause of only this replica does not stop.
func (m *Member) LocalPauseNotes() []string {
	continuing := 0
	for _, row := range m.readQuickly().liveRows() {
		isPaused := row.activity.State == Paused || row.activity.State == Pausing
		if row.processID != m.processID && !isPaused {
			continuing++
		}
	}

	scope := "paused in this replica only, until it restarts"
	if continuing > 0 {
		scope += fmt.Sprintf("; %d other replica(s) continue", continuing)
	}
	if m.opts.Cfg.Dedup.Store != dedup.StoreMemory {
		scope += ". For a lasting pause: " + PauseCommand(m.opts.Queue.Name).String()
	}

	return []string{scope, clocksNote(m.opts.Queue, time.Now())}
}
