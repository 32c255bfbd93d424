package story

import (
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/dedup"
	"rabbitonce/proxy/test/kit/world"
)

// Course is what happens to the one message "a" on one replica.
type Course struct {
	Settings      []string
	Posts, Lookup []world.Reply // the scripts
	Requests      []string
	Reason        string     // of its dead letter, if it becomes one
	Headers       amqp.Table // of that dead letter, without x-rabbitonce-
}

// RunCourses plays each course in a world of its own, for five minutes.
func RunCourses(t *testing.T, environ []string, courses map[string]Course) {
	t.Helper()
	for name, c := range courses {
		world.RunCase(t, name, world.Options{Environ: environ}, func(t *testing.T, w *world.World) {
			w.Script("a", c.Posts...)
			w.ScriptLookup("a", c.Lookup...)
			w.Start("first", c.Settings...)
			w.Publish("a")
			time.Sleep(5 * time.Minute)
			w.WantRequests(c.Requests...)
			w.WantSettled()
			if c.Reason == "" {
				w.WantDeadLetters()
				w.WantRecord("a", dedup.StateDone)
				return
			}
			w.WantDeadLetters("a " + c.Reason)
			for _, m := range w.Broker.Messages(world.DeadLetterQueue) {
				w.Want("body", m.Body, world.Message("a").Body)
				WantAddedHeaders(w, m, c.Headers)
			}
		})
	}
}

// WithLookup has the settings that ask the world's service after an unknown outcome.
var WithLookup = []string{"FORWARD_ON_UNKNOWN=lookup", "FORWARD_LOOKUP_URL=" + world.LookupURL}
