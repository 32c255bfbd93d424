package inspect

import (
	"fmt"
	"strings"
	"time"

	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/config"
)

// text is the story as lines for people.
func (s RecordInfo) Text(q config.Queue) string {
	var b strings.Builder
	line := func(name, format string, args ...any) {
		fmt.Fprintf(&b, "  %-16s %s\n", name, fmt.Sprintf(format, args...))
	}
	at := func(name string, t *time.Time, note string) {
		if t != nil {
			line(name, "%s, %s%s", t.Format(time.RFC3339), answer.RelativeTime(*t, *s.Now), note)
		}
	}
	fmt.Fprintf(&b, "queue %s, message ID %s (%s)\n", s.Queue, answer.Printable(s.ID), s.Source)
	line("state", "%s", s.State)
	if s.State != "foreign" {
		line("attempts", "%d, %d of them deferred, %d with an unknown outcome", s.Attempts, s.Deferred, s.Unknown)
		line("last outcome", "%s", s.LastOutcome)
		if s.EverUnknown {
			line("ever unknown", "yes: later requests are flagged Delivery-Outcome-Unknown: true")
		} else {
			line("ever unknown", "no")
		}
	}
	at("first claimed", s.FirstClaimed, "")
	if s.HeldBy != "" {
		line("held by", "replica %s: the one whose /status, and log line \"started\", has this name", s.HeldBy)
	}
	at("lease until", s.LeaseUntil, "")
	at("request until", s.RequestDeadline, " at the latest")
	at("not before", s.NotBefore, "")
	at("done", s.DoneAt, "")
	at("dead", s.DeadAt, "")
	if s.DeadID != "" {
		line("dead-id", "%s", s.DeadID)
	}
	switch {
	case s.Expires != nil:
		at("record expires", s.Expires, "; each change makes it "+config.ShortDuration(q.Dedup.Retention))
	case s.State != "foreign":
		line("record expires", "%s after its last change (the store does not tell this user when: allow +pttl)", config.ShortDuration(q.Dedup.Retention))
	}
	line("key", "%s", answer.Printable(s.Key))
	line("where", "%s", s.Where)
	if s.ToDo != "" {
		line("to do", "%s", s.ToDo)
	}
	return b.String()
}

// stories tells of all places that hold something.
func (q *Query) stories(found []recordPlace) []RecordInfo {
	all := make([]RecordInfo, 0, len(found))
	for _, p := range found {
		all = append(all, tell(q.Queue, q.ID, p))
	}
	return all
}

// placesText lists where was looked.
func placesText(all []recordPlace) string {
	var b strings.Builder
	for _, p := range all {
		fmt.Fprintf(&b, "  %-24s key %s\n", p.source, answer.Printable(p.key))
	}
	return b.String()
}
