package status

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/status/page"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/world"
)

// wantStanding wants a warning n times in the log, on the page, and in what `inspect` and `check` read.
func wantStanding(w *world.World, r *world.Replica, n int, text string) {
	shown := httptest.NewRecorder()
	page.Routes(r.Snapshots)["/"](shown, httptest.NewRequest(http.MethodGet, "/", nil))

	w.WantLogged(n, text, "level=WARN")
	w.Want("warnings on the page", strings.Count(shown.Body.String(), text), n)
	w.Want("warnings for commands", strings.Count(r.Admin("GET /queues/orders/messages").Body, text), n)
}

func TestAReplyThatCannotBePublishedIsAStandingWarning(t *testing.T) {
	const direct = "amq.rabbitmq.reply-to.g1h2AA"

	for name, c := range map[string]struct {
		settings string
		replyTo  string
		headers  amqp.Table
		warnings int
	}{
		"direct reply-to":  {replyTo: direct, warnings: 1},
		"a named queue":    {replyTo: "replies", warnings: 1},
		"in a batch":       {settings: "FORWARD_BATCH=10 " + world.RetryUnknown, replyTo: direct, warnings: 1},
		"publishing is on": {settings: "PUBLISH_TO=amq.default/amq.*", replyTo: direct},
		"replies are on":   {settings: "REPLY_TO=replies", replyTo: "replies"},
		"an event":         {},
		"a Celery task":    {replyTo: "7c4b5a0e-0c8e-3f6b-9d4e-1a2b3c4d5e6f", headers: amqp.Table{"task": "shop.bill"}},
		"NServiceBus":      {replyTo: "Sales", headers: amqp.Table{"NServiceBus.MessageId": "1"}},
	} {
		world.RunCase(t, name, world.Options{}, func(_ *testing.T, w *world.World) {
			r := w.Start("first", strings.Fields(c.settings)...)

			for _, id := range []string{"a", "b"} {
				w.PublishTo(world.Queue, amqp.Publishing{MessageId: id, ReplyTo: c.replyTo, Headers: c.headers})
			}
			time.Sleep(5 * time.Second)

			wantStanding(w, r, c.warnings, "a message has reply_to")
		})
	}
}

func TestAMistakeInMessagesIsAStandingWarning(t *testing.T) {
	for text, message := range map[string]amqp.Publishing{
		"a body is JSON":                  {MessageId: "a", ContentType: "text/plain", Body: []byte(`{"a":1}`)},
		"a message is a Spring batch":     {MessageId: "a", Headers: amqp.Table{"springBatchFormat": "lengthHeader4"}},
		"a publisher sends a placeholder": {MessageId: "undefined"},
	} {
		world.RunCase(t, text, world.Options{}, func(_ *testing.T, w *world.World) {
			r := w.Start("first")

			w.PublishTo(world.Queue, message, message)
			time.Sleep(5 * time.Second)

			wantStanding(w, r, 1, text)
		})
	}
}

func TestAReplicaThatMayMissAPauseWarnsUntilItCanReadIt(t *testing.T) {
	world.Run(t, world.Options{}, func(_ *testing.T, w *world.World) {
		w.Store.FailMemos(errors.New("NOPERM"))
		r := w.Start("first", "DEDUP_ON_STORE_DOWN=forward")
		w.Publish("a")
		time.Sleep(time.Minute)

		w.WantDone("a")
		wantStanding(w, r, 1, "the replica cannot register")

		w.Store.FailMemos(nil)
		time.Sleep(5 * time.Second)
		w.Want("warnings", len(r.Status().Queues[0].SetupWarnings), 0)
	})
}

func TestTheWarningOfTheHeadersFileNamesItsCurrentProblem(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		file := filepath.Join(t.TempDir(), "headers")
		must.Succeed(t, os.WriteFile(file, []byte("X-Token: 1"), 0o600))
		r := w.Start("first", "FORWARD_HEADERS_FILE="+file)
		time.Sleep(5 * time.Second)

		warningsAfter := func(id string) string {
			w.Publish(id)
			time.Sleep(5 * time.Second)
			return strings.Join(r.Status().Queues[0].SetupWarnings, "\n")
		}

		must.Succeed(t, os.Remove(file))
		must.Contain(t, warningsAfter("a"), "no such file")

		must.Succeed(t, os.WriteFile(file, nil, 0o600))
		must.Contain(t, warningsAfter("b"), "the file is empty")
		wantStanding(w, r, 1, "FORWARD_HEADERS_FILE cannot be used")

		must.Succeed(t, os.WriteFile(file, []byte("X-Token: 2"), 0o600))
		w.Want("warnings", warningsAfter("c"), "")
	})
}

// Messages that move between the queue and its wait queues look like progress to RabbitonceStuck. So
// RabbitonceStoreDown must fire, which needs this series without a gap.
func TestAnUnreadablePauseShowsInTheMetricWithoutAGap(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		r := w.Start("first")
		time.Sleep(5 * time.Second)
		w.Store.FailMemos(errors.New("NOPERM"))
		time.Sleep(15 * time.Second)

		ids := strings.Split("abcdefghijklmnopqrst", "")
		w.Publish(ids...)
		for range 60 {
			time.Sleep(3 * time.Second)
			r.WantMetric(`rabbitonce_queue_paused{why="registration"}`, 1)
		}
		w.Want("requests during the hold", len(w.Requests()), 0)

		w.Store.FailMemos(nil)
		time.Sleep(time.Minute)

		var sent []string
		for _, request := range w.Requests() {
			sent = append(sent, request.ID)
		}
		slices.Sort(sent)
		w.Want("requests after the hold", sent, ids)
	})
}
