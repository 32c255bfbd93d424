package claims

import (
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

func eventInHeaders(id string) amqp.Publishing {
	return amqp.Publishing{Headers: amqp.Table{"event-id": id}}
}

func TestAnEmptyBodyThatHashSkipsIsReported(t *testing.T) {
	const headline = "with an empty body were skipped"
	const cure = "DEDUP_ID_FROM=hash+header:event-id,hash"

	for _, setting := range []string{"DEDUP_ID_FROM=hash", "DEDUP_ON_MISSING_ID=hash"} {
		world.RunCase(t, setting, world.Options{}, func(t *testing.T, w *world.World) {
			r := w.Start("first", setting)
			story.Deliver(w, story.WithBodyOnly("event"), story.WithBodyOnly("event"), eventInHeaders("1"))
			must.Omit(t, story.StatusPageOf(r), headline)

			story.Deliver(w, eventInHeaders("2"))
			time.Sleep(time.Minute)
			w.WantText("the page", story.StatusPageOf(r), headline, "header:event-id,hash")
			w.Want("requests", len(w.Requests()), 2)

			r.Stop()
			r = w.Start("second", cure)
			story.Deliver(w, eventInHeaders("2"), eventInHeaders("2"), eventInHeaders("3"))
			w.Want("requests after the remedy", len(w.Requests()), 4)
			must.Omit(t, story.StatusPageOf(r), headline)
		})
	}
}

func TestABodyWithoutDataCountsAsEmpty(t *testing.T) {
	for body, isEmpty := range map[string]bool{"{}": true, "[]": true, "null": true, "{}\n": true, "[0]": false} {
		world.RunCase(t, body, world.Options{}, func(_ *testing.T, w *world.World) {
			r := w.Start("first", "DEDUP_ID_FROM=hash")
			story.Deliver(w, story.WithBodyOnly(body), story.WithBodyOnly(body))

			w.Want("a warning", strings.Contains(story.StatusPageOf(r), "with an empty body were skipped"), isEmpty)
		})
	}
}

func TestHashIsNotAdvisedForAnEmptyBody(t *testing.T) {
	world.RunCase(t, "no ID", world.Options{}, func(t *testing.T, w *world.World) {
		w.Start("first")
		story.Deliver(w, amqp.Publishing{Headers: amqp.Table{"order": "1"}})
		time.Sleep(time.Minute)

		line := w.Logged("dead letter", "level=WARN")[0].String()
		must.Contain(t, line, "header:NAME")
		must.Omit(t, line, "=hash")
	})
}
