package request

import (
	"fmt"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

// markOfOrder1 is what the command in docs/5-reference/templates.md prints, after "ro".
const markOfOrder1 = "roceec7931b113039f84b69bc9"

func TestATemplateBuildsTheRequestOrDeadLettersTheMessageUnsent(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		w.Start("first", "FORWARD_BODY=form:title={json:/title}&from={queue}&ref={mark}", "FORWARD_HEADERS=X-Ref: {mark}")
		story.Deliver(w,
			amqp.Publishing{MessageId: "order-1", ContentType: "application/json", Body: []byte(`{"title":"a & b"}`)},
			amqp.Publishing{MessageId: "amqp-1.0", Body: []byte("\x00\x53\x77\xa1\x0b" + `{"title":7}`)},
			amqp.Publishing{MessageId: "untitled", Body: []byte(`{}`)},
		)

		w.Want("the body", w.Requests("order-1")[0].Body, "title=a+%26+b&from=orders&ref="+markOfOrder1)
		wantRequestHeaders(w, "order-1", map[string]string{"Content-Type": "application/x-www-form-urlencoded", "X-Ref": markOfOrder1})
		must.Contain(t, w.Requests("amqp-1.0")[0].Body, "title=7&")

		w.Want("requests", len(w.Requests()), 2)
		w.WantDeadLetters("untitled rejected")
		must.Contain(t, story.FirstDeadLetterHeaders(w), "{json:/title}: the message has no such value")
	})
}

func TestADeadLetterKeepsWhatTheApplicationAnswered(t *testing.T) {
	const (
		form   = "FORWARD_STATUS_DONE=303 FORWARD_DONE_TEXT=/ticket/ FORWARD_BODY=form:token=hunter2 "
		lookup = "FORWARD_ON_UNKNOWN=lookup FORWARD_LOOKUP_URL=" + world.LookupURL + " "
	)
	page := world.Reply{Body: "<html><title>New</title>" + strings.Repeat("<li>Menu", 1000) + "<p class=error>No summary"}
	echo := world.Reply{Status: 400, Body: "bad: token=hunter2"}

	for name, c := range map[string]struct {
		settings      string
		reply         world.Reply
		lookupStatus  int
		reason, cause string
		logged        bool
	}{
		"a redirect":            {"", story.SeeOther("/ticket/15"), 0, "unknown-outcome", "redirect to /ticket/15", true},
		"a page":                {"FORWARD_STATUS_DONE=303", page, 0, "unknown-outcome", "New: No summary", false},
		"a rejected page":       {form + "FORWARD_STATUS_REJECT=200", page, 0, "rejected", "New: No summary", true},
		"a login":               {form, story.SeeOther("/login?next=/ticket/"), 0, "unknown-outcome", "redirect to /login", true},
		"an echo":               {form, echo, 0, "rejected", "bad: token=***", true},
		"after the last lookup": {form + lookup, page, 404, "attempts-exhausted", "New: No summary", true},
		"after unclear lookups": {form + lookup + "RETRY_MAX_AGE=30m", page, 409, "unknown-outcome", "New: No summary", true},
	} {
		world.RunCase(t, name, world.Options{Environ: strings.Fields(c.settings)}, func(t *testing.T, w *world.World) {
			w.Script("a", c.reply)
			w.ScriptLookup("a", world.Reply{Status: c.lookupStatus})
			w.Start("first")
			w.Start("second")

			w.Publish("a")
			for len(w.Logged("dead letter", "level=WARN")) == 0 && w.Elapsed() < 3*time.Hour {
				time.Sleep(time.Minute)
			}

			w.WantDeadLetters("a " + c.reason)
			must.Contain(t, story.FirstDeadLetterHeaders(w), "x-rabbitonce-response:"+c.cause)
			w.Want("the cause is logged", strings.Contains(fmt.Sprint(w.Logged("dead letter")), c.cause), c.logged)
			must.Omit(t, story.FirstDeadLetterHeaders(w)+fmt.Sprint(w.Logs()), "hunter2", "parked-answer")
			for _, request := range w.Requests() {
				must.Omit(t, strings.ToLower(fmt.Sprint(request.Header)), "parked-answer")
			}
		})
	}
}

func TestAnExpiredLoginHoldsTheQueueAndLosesNothing(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		w.Start("first", "FORWARD_STATUS_DONE=303", "FORWARD_DONE_TEXT=/ticket/", "FORWARD_HEALTH_PATH=/new", "FORWARD_CONCURRENCY=1")
		time.Sleep(time.Minute)

		ids := world.IDs("m", 20)
		w.Handle(world.Always(story.SeeOther("/login?next=/ticket/")))
		w.HandleGet(world.Always(story.SeeOther("/login")))
		w.Publish(ids...)
		time.Sleep(10 * time.Minute)
		refused := len(w.Requests())
		w.Want("most messages wait unsent", refused < len(ids)/2, true)

		w.Handle(world.Always(story.SeeOther("/ticket/1")))
		w.HandleGet(world.Always(world.Reply{}))
		time.Sleep(10 * time.Minute)
		w.Want("requests after the login", len(w.Requests())-refused, len(ids))
		w.WantFinished()
	})
}
