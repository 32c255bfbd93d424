package story

import (
	"fmt"
	"strings"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/broker/republish"
	"rabbitonce/proxy/deadletters/letter"
	"rabbitonce/proxy/deadletters/redrive"
	"rabbitonce/proxy/test/kit/fakebroker"
	"rabbitonce/proxy/test/kit/world"
)

// WantAddedHeaders wants x-rabbitonce- headers of a dead letter. Nil means absent.
func WantAddedHeaders(w *world.World, m fakebroker.Message, want amqp.Table) {
	for name, value := range want {
		w.Want("x-rabbitonce-"+name+" of "+m.ID, m.Headers["x-rabbitonce-"+name], value)
	}
}

// FirstDeadLetterHeaders returns the headers of the oldest dead letter, as text.
func FirstDeadLetterHeaders(w *world.World) string {
	return fmt.Sprint(w.Broker.Messages(world.DeadLetterQueue)[0].Headers)
}

// JustRejected returns the headers of a new dead letter of a queue. By default, a bulk retry leaves out one that is old, or
// has no time.
func JustRejected(queue string) amqp.Table {
	return amqp.Table{
		"x-rabbitonce-queue":   queue,
		"x-rabbitonce-reason":  "rejected",
		"x-rabbitonce-dead-at": republish.FormatTime(time.Now()),
	}
}

// FillDeadLetterQueue publishes n dead letters of the default queue, and returns their IDs.
func FillDeadLetterQueue(w *world.World, n int) []string {
	all := world.IDs("a", n)
	for _, id := range all {
		m := world.Message(id)
		m.Headers = JustRejected(world.Queue)
		w.PublishTo(world.DeadLetterQueue, m)
	}
	return all
}

// DeadLetterNames returns the names of the dead letters, in their order.
func DeadLetterNames(w *world.World, environ ...string) (names []string) {
	list := w.StartCommand(world.Call{Args: []string{"dead-letters", "list", world.Queue, "--json"}, Environ: environ}).Wait()

	for line := range strings.Lines(list.Stdout) {
		if _, rest, found := strings.Cut(line, `"name": "`); found {
			name, _, _ := strings.Cut(rest, `"`)
			names = append(names, name)
		}
	}
	return names
}

// ByReason selects dead letters expressly, so that a redrive does not leave them out.
func ByReason(reasons ...string) redrive.Options {
	return redrive.Options{Selector: letter.Selector{Reasons: reasons}}
}

// WantPutBack runs a redrive that must succeed with n dead letters.
func WantPutBack(w *world.World, n int, options redrive.Options) redrive.Report {
	report, err := w.Redrive(options)
	w.Want("the redrive's error", err, nil)
	w.Want("the redrive's error and count", []any{report.Error, report.PutBack}, []any{"", n})
	return report
}

// WantWaitingLetters checks /status and the gauge, which ask the broker nothing. -1 stands for unknown.
func WantWaitingLetters(w *world.World, r *world.Replica, want int) {
	got := -1
	if n := r.Status().Queues[0].DeadLettersWaiting; n != nil {
		got = *n
	}
	w.Want("waiting at "+w.Elapsed().String(), got, want)
	r.WantMetric(`rabbitonce_dead_letters_waiting{queue="orders"}`, float64(max(want, 0)))
}
