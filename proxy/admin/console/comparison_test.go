package console_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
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
	"rabbitonce/proxy/test/kit/exports"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testseed"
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
	for _, card := range regexp.MustCompile(`(?s)<h2>`+heading+`.*?</ul>`).FindAllString(r.text, -1) {
		for _, item := range regexp.MustCompile(`<li>(?:<a [^>]*>)?([^<]*)`).FindAllStringSubmatch(card, -1) {
			values = append(values, item[1])
		}
	}
	slices.Sort(values)
	return values
}

// confirm starts the plan of a review's group.
func (v visitor) confirm(review response, heading string, more ...string) response {
	plan := review.find(`(?s)<h2>` + heading + `.*?name="plan" value="(\w+)"`)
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
		w.Want("the values after a reload", v.open(values.find(`action="(paste[^"]+)"`)).copied(), values.copied())

		review := v.paste(values, exports.Psql([]string{"K-1"}))
		w.Want(found, review.group(found), []string{"K-1"})
		must.Omit(t, review.text, missing)

		values = v.confirm(review, found, "unsaved", "1").wants(200, "Marked 1 dead letter as done", "the other 2 values")
		addUnknown(w, "late", "", orderBody("K-5")) // old enough, but it was not in the queue
		review = v.paste(values, "").wants(200, "have changed since you copied")
		must.Omit(t, review.text, `name="plan"`)

		values = v.open(review.link("Ask for the rest"))
		review = v.paste(values, exports.Psql(nil)).wants(200, "(0 rows)", "A failed query")
		w.Want(missing, review.group(missing), []string{"K-10", "K-2", "K-5"})

		w.Script("of-K-2", world.Reply{Drop: true}, world.Reply{Drop: true})
		v.confirm(review, missing).wants(200, "Retried 3 dead letters")
		time.Sleep(10 * time.Minute)

		for _, id := range []string{"of-K-1", "of-K-10", "late"} { // the last two are sent at once
			w.WantRecord(id, dedup.StateDone)
		}
		w.WantRecord("of-K-2", dedup.StateDead)
		for id, want := range map[string]int{"of-K-1": 1, "of-K-10": 2, "of-K-2": 2, "young": 1, "of-K-4": 1, "late": 1} {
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

		review := v.paste(v.chooseNumber(), "K-1\nK-3\nk-5").wants(200, "Different events", "another spelling")
		w.Want(found, review.group(found), []string{"K-1"})

		values := v.confirm(review, found, "unsaved", "1").wants(200, "3 dead letters that an earlier result has left out")
		w.Want("the values", values.copied(), []string{"K-2", "K-4"})

		review = v.paste(values, "")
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
		values := v.confirm(review, found, "unsaved", "1").wants(200, "Marked 1")
		v.confirm(v.paste(values, ""), missing).wants(200, "Retried 1")
		w.WantDeadLetters("c unknown-outcome", "d unknown-outcome")
	})
}

func TestAPastedListThatProvesNothingSelectsNothing(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		addUnknown(w, "a", "", orderBody("K-1"))
		addUnknown(w, "b", "", orderBody("K-2"))
		v := visit(t, w)
		values := v.chooseNumber()

		must.Omit(t, v.paste(values, "total,number\n24,K-1\n").wants(400, "the field “Column”", "24,K-1").text, `name="plan"`)
		must.Omit(t, v.paste(values, "K-1\n#K-2").wants(200, "“#K-2”", "export their column as text").text, `name="plan"`)
		v.paste(values, "ERROR: no such table").wants(200, "ERROR: no such table", "A failed query")
		v.paste(values, strings.Repeat("K-1\n", console.MaxPastedBytes/4+1)).wants(400, "larger than 1 MiB")
		v.open("/values?queue=orders&by=number").wants(400, "is no place", "Go back")
		v.open("/values?queue=orders&by="+url.QueryEscape("json:/other")).wants(200, "no value to ask for", "2 dead letters without a value")
		v.open("/review?comparison=old").wants(404, "run the query again")

		w.Want("by a column", v.paste(values, "total,number\n24,K-1\n", "column", "number").group(found), []string{"K-1"})
		w.Want("without rows", v.paste(values, "").group(missing), []string{"K-1", "K-2"})
		v.paste(values, "K-1\nK-2").wants(200, "not what you copied")
	})
}

func TestAComparisonKeepsTheOrderOfAnOrderedQueue(t *testing.T) {
	world.Run(t, world.Options{Environ: []string{"ORDERING=queue", "FORWARD_ON_UNKNOWN=deadletter"}}, func(t *testing.T, w *world.World) {
		addUnknown(w, "a", "", orderBody("K-1"))
		addUnknown(w, "b", "", orderBody("K-2"))
		v := visit(t, w)

		addUnknown(w, "c", "", orderBody("K-3"))
		values := v.confirm(v.paste(v.chooseNumber(), "K-1\nk-3"), found, "unsaved", "1")
		review := v.paste(values, "").wants(200, "ORDERING")
		must.Omit(t, review.text, ">Retry 1")

		must.Equal(t, "the exit code", 0, w.Command("dead-letters", "discard", world.Queue, "--id", "c", "--yes").Code)
		v.confirm(v.paste(values, ""), missing).wants(200, "Retried 1")
	})
}

func TestAComparisonSaysUntilWhenToWait(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		w.Start("replica")
		for _, number := range []string{"K-1", "K-2"} {
			w.Script(number, world.Reply{Drop: true})
			w.PublishTo(world.Queue, amqp.Publishing{MessageId: number, Body: orderBody(number)})
		}
		time.Sleep(10 * time.Second)
		v := visit(t, w)

		early := v.chooseNumber()
		until, err := time.Parse(time.DateTime, early.find(`<h1>Wait until (.*?) UTC`))
		must.Succeed(t, err)

		time.Sleep(time.Until(until))
		v.open(early.link("Compare again")).wants(200, "about 2 values")
	})
}

// followSteps does what each page of a comparison offers. Only if a page refuses a list does it change to a sound export.
func (v visitor) followSteps(c exports.Case) {
	values := v.chooseNumber()

	for range 50 {
		if !strings.Contains(values.text, `action="paste`) {
			values.wants(200, "No value is left")
			return
		}

		rows := slices.DeleteFunc(values.copied(), func(value string) bool { return !slices.Contains(c.Saved, value) })
		review := v.paste(values, c.Export(rows))
		switch {
		case review.code == 400 || strings.Contains(review.text, "export their column as text"):
			c.Export = exports.Psql
		case review.group(missing) != nil:
			v.confirm(review, missing)
			return
		case review.group(found) != nil:
			values = v.confirm(review, found, "unsaved", "1")
		default:
			values = v.open(review.link("Ask for the rest"))
		}
	}
	v.t.Fatal("the steps do not end")
}

func TestNoDamagedListBooksAnOrderTwiceOrLosesOne(t *testing.T) {
	cases := exports.Known()
	for range 30 {
		cases = append(cases, exports.Random(rand.New(rand.NewPCG(testseed.Get(t), uint64(len(cases))))))
	}

	for _, c := range cases {
		world.RunCase(t, c.Name, world.Options{}, func(t *testing.T, w *world.World) {
			for _, number := range c.Numbers {
				addUnknown(w, number, "", orderBody(number))
			}
			w.Start("replica")
			visit(t, w).followSteps(c)
			time.Sleep(time.Minute)

			books := slices.Clone(c.Saved)
			for _, request := range w.Requests() {
				books = append(books, request.ID)
			}
			w.Want("the books", slices.Sorted(slices.Values(books)), slices.Sorted(slices.Values(c.Numbers)))
		})
	}
}

// undoLatest presses the first button below “Latest actions”.
func (v visitor) undoLatest(page response) response {
	return v.settle(v.post("/undo", "queue", world.Queue, "undo", page.field("undo")))
}

func TestAWrongDoneIsUndoneByAButtonThatOutlastsAReload(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		w.Start("replica")
		loseAnswers(w, "K-1", "K-2")
		v := visit(t, w)

		review := v.paste(v.chooseNumber(), "K-1")
		v.confirm(review, found).wants(409, "download the export first")
		export := v.open(review.link("Download the export"))
		v.confirm(review, found).wants(200, "Marked 1")
		v.open(ordersPage+"&text=of-K-1").wants(200, "without a recorded status")

		// An import without the store leaves the success, so a second “Mark as done” records none.
		w.SetStoreDown(true)
		w.StartCommand(world.Call{Args: []string{"dead-letters", "import", world.Queue, "-"}, Stdin: bytes.NewReader(export.raw)}).Wait()
		w.SetStoreDown(false)
		list := v.open(ordersPage+"&reason=unknown-outcome").wants(200, "without a recorded status")
		v.settle(v.post("/act", "plan", v.open(list.labelled("Mark as done: of-K-1")).field("plan"), "unsaved", "1"))

		failed := v.undoLatest(v.open(ordersPage)).wants(200, "The undo is incomplete", "of-K-1  done at")
		v.undoLatest(failed).wants(200, "Restored 1 dead letter")

		v.confirm(v.paste(v.chooseNumber(), ""), missing).wants(200, "Retried 2")
		time.Sleep(10 * time.Minute)
		w.Want("requests", len(w.Requests("of-K-1")), 2)
		w.WantFinished()
	})
}

func TestABackupThatIsTooLargeToKeepIsUndoneByTheShownCommand(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		addUnknown(w, "a", "", fmt.Appendf(nil, `{"number":"K-1","scan":%q}`, strings.Repeat("x", 2<<20)))
		addUnknown(w, "b", "", orderBody("K-2"))
		v := visit(t, w)

		review := v.paste(v.chooseNumber(), "K-1")
		export := v.open(review.link("Download the export"))
		_, name, _ := strings.Cut(export.header.Get("Content-Disposition"), "filename=")
		saved := filepath.Join(t.TempDir(), name)
		must.Succeed(t, os.WriteFile(saved, export.raw, 0o600))
		v.confirm(review, found).wants(200, "Marked 1")

		arguments := strings.Fields(v.open(ordersPage).find(`class="undo">rabbitonce ([^<]+)`))
		arguments[slices.Index(arguments, name)] = saved
		must.Contain(t, w.Command(arguments...).Stdout, "successes forgotten: 1", "imported: 1")
	})
}
