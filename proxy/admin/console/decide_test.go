package console_test

import (
	"regexp"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/status/failure"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/world"
)

// labelled returns the address of the button with this label for screen readers.
func (r response) labelled(label string) string {
	r.t.Helper()
	return r.find(`href="([^"]+)" aria-label="` + label + `"`)
}

func TestUnknownOutcomesAreDecidedFromOneList(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		w.Script("saved", world.Reply{Drop: true})
		w.Script("lost", world.Reply{Drop: true}, world.Reply{})
		w.Start("first")
		w.Publish("saved", "lost")
		time.Sleep(5 * time.Minute)
		addDeadLetters(w, "rejected", "invalid")
		v := visit(t, w)

		list := v.open(v.open(ordersPage).wants(200, "The outcome of 2 messages is unknown").link("Decide about each"))
		list.wants(200, "2 dead letters with an unknown outcome", failure.LookInTheService, "body of saved", "body of lost",
			"the connection closed", "min ago")
		must.Omit(t, list.text, "invalid", "Retry all", "Discard all")

		asked := v.open(list.labelled("Mark as done: saved")).wants(200, "Mark 1 dead letter as done?", "body of saved")
		list = v.settle(v.post("/act", "plan", asked.field("plan"), "unsaved", "1"))
		list.wants(200, "Marked 1", "1 dead letter with an unknown outcome")

		asked = v.open(list.labelled("Retry: lost")).wants(200, "Retry 1 dead letter?", "body of lost")
		v.settle(v.post("/act", "plan", asked.field("plan"), "rate", "1")).wants(200, "Retried 1", "No dead letters with an unknown outcome")

		w.Publish("saved")
		time.Sleep(5 * time.Minute)
		w.Want("requests for the finished work", len(w.Requests("saved")), 1)
		w.WantDone("lost")
		w.WantDeadLetters("invalid rejected")
	})
}

func TestRetryAllLeavesOutWhatMayBeDoneAndLeadsToIt(t *testing.T) {
	world.Run(t, world.Options{Environ: []string{"DEDUP_RETENTION=48h"}}, func(t *testing.T, w *world.World) {
		addDeadLetters(w, "rejected", "old")
		addDeadLetters(w, "unknown-outcome", "unknown-1")
		time.Sleep(48 * time.Hour)
		addDeadLetters(w, "rejected", "new")
		addDeadLetters(w, "unknown-outcome", "unknown-2")
		v := visit(t, w)

		asked := v.open(v.open(ordersPage).link("Retry all")).wants(200, "Retry 1 dead letter?",
			"Left out: 2 dead letters (unknown-outcome)", "may have done their work", "Left out: 1 dead letter (old)")
		must.Omit(t, asked.text, "number has changed")
		v.settle(v.post("/act", "plan", asked.field("plan"))).wants(200, "Retried 1 dead letter", "3 dead letters are waiting")
		v.open(v.open(ordersPage).link("Retry all")).wants(200, "3 dead letters may be done already")

		v.open(asked.link("Decide about each")).wants(200, "2 dead letters with an unknown outcome")
		old := v.open(asked.link("List them")).wants(200, "1 dead letter with a reason other than", ">old</a>")
		must.Omit(t, old.text, "unknown-1")
		v.open(old.link("Retry all")).wants(200, "Retry 1 dead letter?", "a retry can repeat the work")
	})
}

func TestRetryAllKeepsTheOrderOfAnOrderedQueue(t *testing.T) {
	world.Run(t, world.Options{Environ: []string{"ORDERING=queue", "FORWARD_ON_UNKNOWN=deadletter"}}, func(t *testing.T, w *world.World) {
		addDeadLetters(w, "rejected", "created")
		addDeadLetters(w, "unknown-outcome", "paid")
		addDeadLetters(w, "rejected", "shipped")
		w.Start("first")
		v := visit(t, w)
		list := v.open(ordersPage)

		refused := v.open(list.link("Retry all")).wants(200, "Nothing was retried", "ORDERING", "Left out: 1 dead letter (unknown-outcome)")
		must.Omit(t, refused.text, `name="plan"`, "number has changed")

		ticked := "/confirm?queue=" + world.Queue + "&ticked=1&do=retry&ticks=" + list.field("ticks")
		v.settle(v.post("/act", "plan", v.open(ticked).field("plan"))).wants(200, "Retried 3")
		time.Sleep(time.Minute)

		var sent []string
		for _, request := range w.Requests() {
			sent = append(sent, request.ID)
		}
		w.Want("the requests", sent, []string{"created", "paid", "shipped"})
	})
}

func TestAGroupWhoseWorkMayBeDoneLeadsToItsList(t *testing.T) {
	for reason, want := range map[string][]string{
		"rejected":        {"Retry", "Discard"},
		"unknown-outcome": {"Decide"},
		"conflict":        {"Decide", "Discard"},
		"conflict-sent":   {"Decide", "Discard"},
	} {
		world.RunCase(t, reason, world.Options{}, func(t *testing.T, w *world.World) {
			addDeadLetters(w, reason, "a")
			page := visit(t, w).open(ordersPage)

			var buttons []string
			for _, match := range regexp.MustCompile(`aria-label="(Retry|Discard|Decide): `).FindAllStringSubmatch(page.text, -1) {
				buttons = append(buttons, match[1])
			}
			w.Want("the buttons of the group", buttons, want)
		})
	}
}

func TestAServiceThatSkipsRepeatsCanHaveAllUnknownOutcomesRetried(t *testing.T) {
	world.Run(t, world.Options{Environ: []string{world.RetryUnknown}}, func(t *testing.T, w *world.World) {
		addDeadLetters(w, "unknown-outcome", "a", "b")
		v := visit(t, w)

		list := v.open(ordersPage + "&reason=unknown-outcome")
		v.open(list.link("Retry all")).wants(200, "Retry 2 dead letters?")
	})
}

func TestAListShowsAndDiscardsWhatHasSucceededSince(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		addDeadLetters(w, "rejected", "resent", "open")
		w.Start("first")
		w.Publish("resent")
		time.Sleep(time.Second)
		v := visit(t, w)

		list := v.open(ordersPage).wants(200, "1 succeeded since", "has succeeded since")
		asked := v.open(list.link("Discard 1 dead letter"))
		must.Omit(t, v.settle(v.post("/act", "plan", asked.field("plan"), "unsaved", "1")).text, "ucceeded since")
		w.WantDeadLetters("open rejected")
	})
}

func TestAnUnknownOutcomeThatHasSucceededSinceNeedsNoDecision(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		addDeadLetters(w, "unknown-outcome", "resent", "open")
		w.Start("first")
		w.Publish("resent")
		time.Sleep(time.Second)
		v := visit(t, w)

		list := v.open(ordersPage).wants(200, "1 succeeded since", "The outcome of 1 message is unknown")
		must.Omit(t, v.open(list.link("Decide about each")).wants(200, failure.LookInTheService).text, "Discard all")
		must.Contain(t, w.Command("dead-letters", world.Queue).Stdout, "1 dead letter(s) have an unknown outcome")
	})
}

func TestSendingAMessageWithoutAnIDLeadsToDiscardingItsTwin(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		w.Start("first")
		for range 2 {
			w.PublishTo(world.Queue, amqp.Publishing{Body: orderBody("K-1")})
			time.Sleep(time.Minute)
		}
		v := visit(t, w)

		page := v.open(v.open(ordersPage).find(`href="(letter\?[^"]+)"`))
		sent := v.settle(v.post(page.find(`action="(edit[^"]+)"`), "confirmed", "1"))
		asked := v.open(sent.link("If they are the same message, discard the other 1 dead letter now"))
		v.settle(v.post("/act", "plan", asked.field("plan"), "unsaved", "1")).wants(200, "Discarded 1")

		time.Sleep(time.Minute)
		w.Want("requests", len(w.Requests()), 1)
		w.WantDeadLetters()
	})
}
