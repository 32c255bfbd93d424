package console_test

import (
	"strings"
	"testing"
	"time"

	"rabbitonce/proxy/admin/console"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/world"
)

func TestDiscardWaitsForTheExportAndSparesLaterArrivals(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		addDeadLetters(w, "rejected", "a", "b")
		v := visit(t, w)
		list := v.open(ordersPage)
		addDeadLetters(w, "rejected", "c")
		asked := v.open(list.link("Discard all")).wants(200, "Discard 3 dead letters?", "the list that you saw had 2")
		addDeadLetters(w, "rejected", "late")
		v.post("/act", "plan", asked.field("plan")).wants(409, "download the export first")
		w.WantQueue(world.DeadLetterQueue, 4, 0)

		file := v.open(asked.link("Download the export"))
		must.Contain(t, file.header.Get("Content-Disposition"), "attachment; filename=orders-dead-letters-")
		w.Want("lines", strings.Count(file.text, "\n"), 3)
		for range 2 { // a double click
			v.settle(v.post("/act", "plan", asked.field("plan"))).wants(200, "Discarded 3 dead letters", "1 dead letter is waiting")
		}
		w.WantDeadLetters("late rejected")

		asked = v.open(list.link("Discard all"))
		v.settle(v.post("/act", "plan", asked.field("plan"), "unsaved", "1")).wants(200, "No dead letters are waiting")
	})
}

func TestAFailedExportAllowsNoDiscard(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		addDeadLetters(w, "rejected", "a")
		v := visit(t, w)
		asked := v.open(v.open(ordersPage).link("Discard all"))
		w.SetDown(world.BrokerAddress, true)
		w.Want("attachment", v.open(asked.link("Download the export")).wants(502).header.Get("Content-Disposition"), "")
		v.open("/").wants(502, "Try again")
		w.SetDown(world.BrokerAddress, false)
		v.post("/act", "plan", asked.field("plan")).wants(409)
		w.WantDeadLetters("a rejected")
	})
}

func TestALongActionShowsProgressAndCanBeCancelled(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		addDeadLetters(w, "rejected", world.IDs("a", 100)...)
		v := visit(t, w)
		asked := v.open(v.open(ordersPage).link("Retry all"))
		v.post("/act", "plan", asked.field("plan"), "rate", "0").wants(400, "rate")
		running := v.post("/act", "plan", asked.field("plan"), "rate", "1").wants(200, "Retrying 100 dead letters")
		time.Sleep(10 * time.Second)
		v.send("/progress?task="+running.field("task"), nil).wants(200, "of 100 read", "handled")
		v.send("/export?queue=orders", nil).wants(409, "Another action is running: Retrying 100 dead letters")

		ended := v.settle(v.post("/cancel", "task", running.field("task"))).wants(200, "Cancelled: nothing is lost")
		retried, _ := w.Broker.Count(world.Queue)
		if retried < 10 || retried > 20 {
			t.Errorf("%d were retried", retried)
		}
		ended.wants(200, console.RetriedText(retried), console.WaitingText(100-retried))
		w.WantQueue(world.DeadLetterQueue, 100-retried, 0)
	})
}

func TestAnUnknownOutcomeIsNotCorrectedButMarkedAsDone(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		w.Script("a", world.Reply{Drop: true})
		w.Start("first")
		w.Publish("a")
		time.Sleep(5 * time.Minute)
		v := visit(t, w)
		groups := v.open(ordersPage).wants(200, "the connection closed without a complete answer")
		page := v.open(groups.link("a")).wants(200, "It cannot be corrected", "Record of", "If it is there, mark the message as done.")
		must.Omit(t, page.text, "<textarea")
		v.open(page.link("Retry")).wants(200, "The outcome of 1 message is unknown")
		asked := v.open(page.link("Mark as done"))
		v.settle(v.post("/act", "plan", asked.field("plan"), "unsaved", "1")).wants(200, "Marked 1 dead letter as done")
		w.Publish("a")
		time.Sleep(time.Minute)
		w.WantRequests("a #1 unanswered")
		w.WantFinished()
		v.open(ordersPage+"&text=a").wants(200, "Record of", "<dd>done</dd>")
	})
}

func TestAConflictIsSentUnderANewIDAfterAConfirmation(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		addDeadLetters(w, "conflict", "a")
		w.Start("first")
		v := visit(t, w)
		page := v.open(v.open(ordersPage).link("a")).wants(200, "Send under a new ID", "may have succeeded", "the same event, discard")
		address := page.find(`action="(edit[^"]+)"`)
		form := []string{"body", "body of a"}

		v.settle(v.post(address, form...)).wants(200, "needs your confirmation")
		time.Sleep(time.Minute)
		w.WantRequests()

		v.settle(v.post(address, append(form, "confirmed", page.field("confirmed"))...)).wants(200, "Sent ")
		time.Sleep(time.Minute)
		w.WantRequests(page.find(`under a new ID, with (\S+)`) + " #1 200")
	})
}

func TestAMissingBindingIsNamedBeforeSendingBack(t *testing.T) {
	world.Run(t, world.Options{Environ: []string{"DEADLETTER_MODE=reject", world.RetryUnknown}}, func(t *testing.T, w *world.World) {
		const remedy = `with the routing key "orders"`
		addDeadLetters(w, "rejected", "a")
		v := visitFrom(t, w, world.DeadLetterQueue)

		page := v.open(v.open(ordersPage).link("a")).wants(200, remedy)
		v.open(page.link("Retry")).wants(200, remedy)
		must.Omit(t, v.open(page.link("Discard")).wants(200).text, remedy)
	})
}

func TestBadRequestsChangeNothing(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		addDeadLetters(w, "rejected", "a")
		v := visit(t, w)
		v.open("/queue?queue=other").wants(404, "no queue")
		v.open("/confirm?queue=orders&do=discard&ticked=1").wants(400, "tick at least one")
		v.open("/confirm?queue=orders&do=discard&text=+").wants(400, "empty")
		v.open("/confirm?queue=orders&do=purge").wants(400, "no action")
		v.open(ordersPage+"&page=101").wants(400, "1 to 100")
		v.open("/letter?queue=orders&name=000000000000").wants(404, "already handled")
		v.open("/act").wants(405)
		v.post("/act", "plan", "old").wants(404, "nothing was changed")
		v.post("/edit?queue=orders&name=000000000000", "body", strings.Repeat("x", console.MaxRequestBytes)).wants(400, "4 MiB")
		w.WantDeadLetters("a rejected")
	})
}

func TestADeadLetterThatTheSearchDidNotFindIsCorrectedAfterAConfirmation(t *testing.T) {
	searching := world.Options{Environ: []string{
		"FORWARD_ON_UNKNOWN=lookup", "FORWARD_LOOKUP_URL=http://" + world.ServiceAddress + "/search?q={mark}", "FORWARD_LOOKUP_TEXT={mark}",
		"FORWARD_HEADERS=X-Ref: {mark}", "FORWARD_HEALTH_PATH=/health", "FORWARD_TIMEOUT=5s", "FORWARD_STATUS_UNKNOWN=499-599",
	}}

	world.Run(t, searching, func(t *testing.T, w *world.World) {
		w.Script("a", world.Reply{Status: 503}, world.Reply{Status: 400, Body: "no stock"}, world.Reply{Status: 204})
		w.Script("good", world.Reply{Status: 204})
		w.HandleGet(func(r world.Request) world.Reply {
			for _, good := range w.Requests("good") {
				if mark := good.Header.Get("X-Ref"); strings.HasSuffix(r.Path, mark) {
					return world.Reply{Body: mark}
				}
			}
			return world.Reply{Status: 204}
		})

		w.Start("first")
		w.Publish("good")
		w.AwaitRequest("good", 1)
		w.Publish("a")
		time.Sleep(time.Minute)

		v := visit(t, w)
		page := v.open(v.open(ordersPage).link("a")).wants(200, "no stock", "Correct and retry", "both can be saved", "the correction sent")
		address := page.find(`action="(edit[^"]+)"`)
		form := []string{"body", "corrected"}

		v.settle(v.post(address, form...)).wants(200, "needs your confirmation")
		v.settle(v.post(address, append(form, "confirmed", page.field("confirmed"))...)).wants(200, "Sent a")
		time.Sleep(time.Minute)

		w.WantRequests("good #1 204", "a #1 503", "a #2 flagged 400", "a #1 flagged 204")
		w.Want("the last body", w.Requests("a")[2].Body, "corrected")
		w.WantFinished()
	})
}

func TestAnActionNamesWhatAnotherOperatorHasHandled(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		w.Start("replica")
		loseAnswers(w, "K-1", "K-2")
		v := visit(t, w)
		list := v.open(ordersPage + "&reason=unknown-outcome")

		retry := v.open("/confirm?queue=orders&do=retry&ticked=1&ticks="+list.field("ticks")).wants(200, "Retry 2")
		v.settle(v.post("/act", "plan", v.open(list.labelled("Mark as done: of-K-1")).field("plan"), "unsaved", "1"))

		result := v.settle(v.post("/act", "plan", retry.field("plan"))).wants(200, "Retried 1 dead letter", "no longer in the queue")
		must.Omit(t, result.text, ">of-K-2<")
		v.open(result.link("of-K-1")).wants(200, "of-K-1 is not a dead letter", "<dd>done</dd>")
	})
}

func TestOneOfTwoEqualBodiesWithoutAnIDIsSentAfterAConfirmation(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		w.Declare(world.DeadLetterQueue, nil)
		for range 2 {
			w.PublishTo(world.DeadLetterQueue, deadLetter("", "missing-id", []byte("one bill")))
			time.Sleep(time.Second)
		}
		v := visit(t, w)

		page := v.open(v.open(ordersPage).find(`href="(letter\?[^"]*)"`)).wants(200, "have the same body")
		address := page.find(`action="(edit[^"]+)"`)
		v.settle(v.post(address, "body", "one bill")).wants(200, "needs your confirmation")
		v.settle(v.post(address, "body", "one bill", "confirmed", page.field("confirmed"))).wants(200, "Sent ")
	})
}
