package request

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/world"
)

// streamedPage returns a 200 with 100 KiB of output between two texts, and without its last chunk.
func streamedPage(first, last string) string {
	page := first + strings.Repeat(".", 100<<10) + last
	return fmt.Sprintf("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\nConnection: close\r\n\r\n%x\r\n%s\r\n", len(page), page)
}

func TestAnEndlessAnswerHoldsItsSlotUntilTheTimeout(t *testing.T) {
	world.Run(t, world.Options{Environ: []string{"FORWARD_CONCURRENCY=1", "FORWARD_TIMEOUT=20s"}}, func(_ *testing.T, w *world.World) {
		w.Script("endless", world.Reply{Begin: streamedPage("", ""), Hang: true}, world.Reply{})
		w.Start("first")

		w.Publish("endless")
		time.Sleep(time.Second)
		w.Publish("next")
		time.Sleep(5 * time.Minute)

		endless := w.Requests("endless")
		w.WantDuration("the wait for the slot", w.Requests("next")[0].At.Sub(endless[0].At), "19s..20s")
		w.Want("requests", len(endless), 1)
		w.WantFinished("endless unknown-outcome")
	})
}

func TestAnEndlessAnswerDoesNotOutlastTheGrace(t *testing.T) {
	world.Run(t, world.Options{Environ: []string{"SHUTDOWN_GRACE=15s"}}, func(_ *testing.T, w *world.World) {
		w.Script("a", world.Reply{Begin: streamedPage("", ""), Hang: true})
		replica := w.Start("first")
		w.Publish("a")
		time.Sleep(time.Second)

		w.WantDuration("the end", replica.Stop(), "10s..15s")

		record := w.Record("a")
		w.Want("state and unknown outcomes", []any{record.State, record.Unknown}, []any{dedup.StateDead, 1})
		w.WantQueue(world.Queue, 1, 0)
	})
}

func TestCheckAndTheProgramJudgeAnAnswerAlike(t *testing.T) {
	const (
		lastChunk = "0\r\n\r\n"
		failText  = "FORWARD_FAIL_TEXT=ungültig"
		doneText  = "FORWARD_DONE_TEXT=saved"
		advice    = "set FORWARD_DONE_TEXT to that text"
	)
	verdicts := map[string]string{
		"done":    "a message would succeed",
		"fail":    "a message would be retried, and dead-lettered",
		"unknown": "the outcome of a message would be unknown",
	}
	latin1 := http.Header{"Content-Type": {"text/html; charset=ISO-8859-1"}}

	for name, c := range map[string]struct {
		setting       string
		reply         world.Reply
		outcome, says string
	}{
		"a long page":            {failText, world.Reply{Raw: streamedPage("", "gültig") + lastChunk}, "done", ""},
		"a late fail text":       {failText, world.Reply{Raw: streamedPage("<html>", "ungültig: 7") + lastChunk}, "fail", "ungültig: 7"},
		"a fail text in Latin-1": {failText, world.Reply{Header: latin1, Body: "ung\xfcltig: 7"}, "fail", "ungültig: 7"},
		"a page that breaks off": {failText, world.Reply{Raw: streamedPage("saved", "")}, "unknown", advice},
		"a page without end":     {failText, world.Reply{Begin: streamedPage("saved", ""), Hang: true}, "unknown", advice},
		"a break after the text": {doneText, world.Reply{Raw: streamedPage("saved", "")}, "done", ""},
		"no end after the text":  {doneText, world.Reply{Begin: streamedPage("saved", ""), Hang: true}, "done", ""},
	} {
		settings := []string{c.setting, "FORWARD_TIMEOUT=5s", "RETRY_MAX_ATTEMPTS=1"}

		world.RunCase(t, name, world.Options{Environ: settings}, func(t *testing.T, w *world.World) {
			w.Handle(world.Always(c.reply))

			report := w.Command("check", "--dry-request", "{}").Stdout
			must.Contain(t, strings.Join(strings.Fields(report), " "), verdicts[c.outcome], c.says)

			// A client reads its first answer in another way than the later ones.
			replica := w.Start("first")
			for _, id := range []string{"a", "b"} {
				w.Publish(id)
				time.Sleep(time.Minute)
			}
			replica.WantMetric(fmt.Sprintf(`rabbitonce_request_seconds_count{outcome=%q}`, c.outcome), 2)
		})
	}
}
