package console_test

import (
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/dedup"
	"rabbitonce/proxy/admin/console"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/world"
)

func orderBody(number string) []byte { return fmt.Appendf(nil, `{"number":%q}`, number) }

// loseAnswers publishes orders whose first request gets no answer. The message ID of K-1 is "of-K-1".
func loseAnswers(w *world.World, numbers ...string) {
	for _, number := range numbers {
		w.Script("of-"+number, world.Reply{Drop: true}, world.Reply{})
		w.PublishTo(world.Queue, amqp.Publishing{MessageId: "of-" + number, Body: orderBody(number)})
	}
	time.Sleep(10 * time.Minute)
}

// addUnknown adds an unknown outcome that is an hour old, and has no record.
func addUnknown(w *world.World, id, eventType string, body []byte) {
	dead := deadLetter(id, "unknown-outcome", body)
	dead.Type = eventType

	w.Declare(world.DeadLetterQueue, nil)
	w.PublishTo(world.DeadLetterQueue, dead)
}

// chooseNumber begins a comparison by the orders' numbers.
func (v visitor) chooseNumber() response {
	return v.open(v.open(v.open(ordersPage).link("Compare with your database")).link("json:/number"))
}

// paste submits the form of the page with the values.
func (v visitor) paste(values response, list string, more ...string) response {
	return v.settle(v.post(values.find(`action="(paste[^"]+)"`), append(more, "list", list)...))
}

func (r response) copied() []string {
	return slices.Sorted(strings.SplitSeq(r.find(`id="lines"[^>]*>([^<]*)`), "\n"))
}

// group returns the values that a review lists below each heading that begins like this.
func (r response) group(heading string) (values []string) {
	for _, card := range regexp.MustCompile(`<h2>`+heading+`.*?</ul>`).FindAllString(r.text, -1) {
		for _, item := range regexp.MustCompile(`<li>(?:<a [^>]*>)?([^<]*)`).FindAllStringSubmatch(card, -1) {
			values = append(values, item[1])
		}
	}
	slices.Sort(values)
	return values
}

// confirm starts the plan of a review's group.
func (v visitor) confirm(review response, heading string, more ...string) response {
	plan := review.find(`<h2>` + heading + `.*?name="plan" value="(\w+)"`)
	return v.settle(v.post("/act", append(more, "plan", plan)...))
}

const (
	found   = "Your application has their work"
	missing = "Their work is missing"
)

func TestAComparisonSettlesOnlyWhatTheQueryHasCovered(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		w.Start("replica")
		loseAnswers(w, "K-1", "K-10", "K-2")
		w.Script("young", world.Reply{Drop: true})
		w.PublishTo(world.Queue, amqp.Publishing{MessageId: "young", Body: orderBody("K-3")})
		time.Sleep(time.Second)
		v := visit(t, w)

		values := v.chooseNumber().wants(200, "about 3 values", "prove the work of this event", "Not included: 1 dead letter from")
		w.Want("the values", values.copied(), []string{"K-1", "K-10", "K-2"})

		loseAnswers(w, "K-4")
		addUnknown(w, "late", "", orderBody("K-5")) // old enough, but it was not in the queue
		w.Want("the values after a reload", v.open(values.find(`action="(paste[^"]+)"`)).copied(), values.copied())

		review := v.paste(values, " number \r\n--------\r\n K-1\r\n K-99\r\n(2 rows)\r\n")
		review.wants(200, "No dead letter had 1 of them, such as “K-99”")
		w.Want(found, review.group(found), []string{"K-1"})
		w.Want(missing, review.group(missing), []string{"K-10", "K-2"})
		w.Want("left out", review.group("Left out"), []string{"K-5"})

		w.Script("of-K-2", world.Reply{Drop: true}, world.Reply{Drop: true})
		v.confirm(review, missing).wants(200, "Retried 2 dead letters")
		time.Sleep(10 * time.Minute)

		review = v.confirm(review, found, "unsaved", "1").wants(200, "Marked 1 dead letter as done", "settles no more")
		must.Omit(t, review.text, `name="plan"`)
		w.WantDone("of-K-10")
		w.WantRecord("of-K-1", dedup.StateDone)
		for id, want := range map[string]int{"of-K-1": 1, "of-K-10": 2, "of-K-2": 2, "young": 1, "of-K-4": 1, "late": 0} {
			w.Want("requests for "+id, len(w.Requests(id)), want)
		}
	})
}

func TestAComparisonLeavesOutWhatAValueCannotProve(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		for id, number := range map[string]string{"a": "K-1", "b": "K-2", "c": "K-3", "d": "K-3", "e": "K-4", "f": "K-4", "g": "K-5"} {
			addUnknown(w, id, "", orderBody(number))
		}
		addUnknown(w, "no-number", "", []byte("{}"))
		v := visit(t, w)

		review := v.paste(v.chooseNumber(), "K-1\nK-3\nk-5").wants(200, "Different events", "another spelling", "no value")
		w.Want(found, review.group(found), []string{"K-1"})
		w.Want(missing, review.group(missing), []string{"K-2"})
		w.Want("left out", review.group("Left out"), []string{"K-3", "K-3", "K-4", "K-4", "K-5", "no-number"})
	})
}

func TestAComparisonTakesOneKindOfEventAtATime(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		addUnknown(w, "a", "order.created", orderBody("K-1"))
		addUnknown(w, "b", "order.created", orderBody("K-2"))
		addUnknown(w, "c", "order.paid", orderBody("K-1"))
		addUnknown(w, "d", "", orderBody("K-3"))
		v := visit(t, w)

		events := v.chooseNumber().wants(200, "Choose one kind of event", "not that it was paid", "settle the others first")
		review := v.paste(v.open(events.link("order.created")).wants(200, "The event is <b>order.created"), "K-1")
		v.confirm(review, found, "unsaved", "1").wants(200, "Marked 1")
		v.confirm(review, missing).wants(200, "Retried 1")
		w.WantDeadLetters("c unknown-outcome", "d unknown-outcome")
	})
}

func TestAPastedListThatProvesNothingSelectsNothing(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		addUnknown(w, "a", "", orderBody("K-1"))
		addUnknown(w, "b", "", orderBody("K-2"))
		v := visit(t, w)
		values := v.chooseNumber()

		for list, problem := range map[string]string{
			"":                       "has none of the values",
			"ERROR: no such table":   "has none of the values",
			"total,number\n24,K-1\n": "the field “Column”",
		} {
			must.Omit(t, v.paste(values, list).wants(400, problem, list).text, `name="plan"`)
		}
		v.paste(values, strings.Repeat("K-1\n", console.MaxPastedBytes/4+1)).wants(400, "larger than 1 MiB")
		v.open("/values?queue=orders&by=number").wants(400, "is no place", "Go back")
		v.open("/values?queue=orders&by="+url.QueryEscape("json:/other")).wants(200, "no value to ask for", "2 dead letters without a value")
		v.open("/review?comparison=old").wants(404, "run the query again")

		w.Want("by a column", v.paste(values, "total,number\n24,K-1\n", "column", "number").group(found), []string{"K-1"})
		w.Want("once confirmed", v.paste(values, "", "none", "1").group(missing), []string{"K-1", "K-2"})
		v.paste(values, "K-1\nK-2").wants(200, "not what you copied")
	})
}

func TestAComparisonKeepsTheOrderOfAnOrderedQueue(t *testing.T) {
	world.Run(t, world.Options{Environ: []string{"ORDERING=queue", "FORWARD_ON_UNKNOWN=deadletter"}}, func(t *testing.T, w *world.World) {
		addUnknown(w, "a", "", orderBody("K-1"))
		addUnknown(w, "b", "", orderBody("K-2"))
		v := visit(t, w)

		review := v.paste(v.chooseNumber(), "K-1").wants(200, "ORDERING")
		must.Omit(t, review.text, ">Retry 1")
		v.confirm(v.confirm(review, found, "unsaved", "1"), missing).wants(200, "Retried 1")
	})
}

func TestAWrongDoneIsUndoneByTheShownCommand(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		w.Start("replica")
		loseAnswers(w, "K-1", "K-2")
		v := visit(t, w)

		review := v.paste(v.chooseNumber(), "K-1")
		v.confirm(review, found).wants(409, "download the export first")

		export := v.open(review.link("Download the export"))
		_, name, _ := strings.Cut(export.header.Get("Content-Disposition"), "filename=")
		saved := filepath.Join(t.TempDir(), name)
		must.Succeed(t, os.WriteFile(saved, export.raw, 0o600))

		undo := v.confirm(review, found).wants(200, "Marked 1").find(`id="undo">rabbitonce ([^<]+)`)
		arguments := strings.Fields(undo)
		arguments[slices.Index(arguments, name)] = saved
		must.Contain(t, w.Command(arguments...).Stdout, "imported: 1")

		v.confirm(v.paste(v.chooseNumber(), "", "none", "1"), missing).wants(200, "Retried 2")
		time.Sleep(10 * time.Minute)
		w.Want("requests", len(w.Requests("of-K-1")), 2)
		w.WantFinished()
	})
}
