package scripted

import (
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/internal/kit/world"
)

func TestMetricsCountEveryWayOutOnce(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		r := w.Start("first", "RETRY_MAX_ATTEMPTS=2", "FORWARD_TIMEOUT=1s", "FORWARD_BRAKE_AFTER=0", "PREFETCH=100")
		for kind, c := range map[string]struct {
			n       int
			replies []world.Reply
		}{
			"fine":        {20, nil},
			"failing":     {3, []world.Reply{{Status: 500}}},
			"fails-first": {4, []world.Reply{{Status: 500}, {}}},
			"rejected":    {2, []world.Reply{{Status: 422}}},
			"busy":        {2, []world.Reply{retryAfter(503, "1"), {}}},
			"cut":         {3, []world.Reply{{Drop: true}, {}}},
		} {
			for _, id := range world.IDs(kind, c.n) {
				w.Script(id, c.replies...)
				w.Publish(id)
			}
		}
		time.Sleep(time.Minute)
		w.PublishTo(world.Queue, amqp.Publishing{MessageId: "fine-0", Body: []byte("another body")}, world.Message(""), world.Message(""))
		w.Publish(world.IDs("fine", 5)...)
		time.Sleep(time.Minute)

		const done, dead, requests = 20 + 4 + 2 + 3, 3 + 2 + 1 + 2, 20 + 2*(3+4+2+3) + 2
		for name, want := range map[string]float64{ // a name without labels is the sum, so other series are 0
			`deliveries_total`: done + 5 + dead, `deliveries_total{outcome="done"}`: done,
			`deliveries_total{outcome="duplicate"}`: 5, `deliveries_total{outcome="dead_letter"}`: dead,

			`duplicates_total`: 6, `duplicates_total{kind="done"}`: 5, `duplicates_total{kind="conflict"}`: 1,

			`dead_letters_total`: dead, `dead_letters_total{reason="attempts-exhausted"}`: 3, `dead_letters_total{reason="rejected"}`: 2,
			`dead_letters_total{reason="conflict"}`: 1, `dead_letters_total{reason="missing-id"}`: 2, `missing_id_total`: 2,

			`request_seconds_count`: requests, `request_seconds_count{outcome="done"}`: done, `request_seconds_count{outcome="fail"}`: 3*2 + 4,
			`request_seconds_count{outcome="reject"}`: 2, `request_seconds_count{outcome="defer"}`: 2, `request_seconds_count{outcome="unknown"}`: 3,

			`end_to_end_seconds_count{queue="orders"}`: done, `store_operations_total{operation="succeed",result="ok"}`: done,
			`unrecorded_total`: 0, `posts_in_flight`: 0, `waiting`: 0, `lease_lost_total`: 0,
		} {
			r.WantMetric("rabbitonce_"+name, want)
		}
		w.Want("requests", len(w.Requests()), requests)
		w.WantDeadLetters(
			"failing-0 attempts-exhausted", "failing-1 attempts-exhausted", "failing-2 attempts-exhausted",
			"rejected-0 rejected", "rejected-1 rejected", "fine-0 conflict", "missing-id", "missing-id",
		)
		w.WantSettled()
	})
}
