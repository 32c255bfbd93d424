package status

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

// At debug there is one line for each delivery, with its ID and how it ended, and never its body.
func TestEachDeliveryIsLoggedOnce(t *testing.T) {
	t.Run("debug", func(t *testing.T) {
		story.RunUnbraked(t, []string{"LOG_LEVEL=debug"}, func(w *world.World, _ *world.Replica) {
			w.Script("bad", world.Reply{Status: 418})
			for _, id := range []string{"good", "line\r\nbreak", "bad", "", "é\xff", "good"} {
				story.Deliver(w, world.Message(id))
			}
			var fates []string
			for _, l := range w.Logged("", "level=DEBUG", "queue=orders") {
				if l.Fields["fate"] != nil {
					fates = append(fates, fmt.Sprint(l.Fields["id"], ": ", l.Fields["fate"]))
				}
			}
			w.Want("fates", fates, []string{"good: done", "line\r\nbreak: done", "bad: dead_letter", ": dead_letter", "é?: done", "good: duplicate"})
			w.Want("a body is in the log", strings.Contains(fmt.Sprint(w.Logs()), "body of"), false)
		})
	})
	t.Run("warn", func(t *testing.T) {
		story.RunUnbraked(t, []string{"LOG_LEVEL=warn"}, func(w *world.World, _ *world.Replica) {
			w.Script("bad", world.Reply{Status: 418})
			story.Deliver(w, world.Message("bad"))
			w.WantLogged(1, "", "id=bad")
			w.WantLogged(1, "", "level=WARN", "id=bad", "queue=orders", "reason=rejected", "attempts=1", "status=418")
			w.WantLogged(len(w.Logs()), "", "level=WARN")
		})
	})
}

func TestTheBrakeNamesWhatAStatusMayMean(t *testing.T) {
	for code, words := range map[int][]string{
		302: {"redirects to /login,", "credentials", "without doing the work"},
		403: {"CSRF", "exempt the route"},
		409: {"its response shows the conflict"},
		415: {"Content-Type: application/json to FORWARD_HEADERS"},
		419: {"CSRF", "exempt the route"},
		422: {"its response shows why", "FORWARD_BODY"},
	} {
		t.Run(fmt.Sprint(code), func(t *testing.T) {
			story.RunUnbraked(t, []string{"FORWARD_BRAKE_AFTER=1"}, func(w *world.World, _ *world.Replica) {
				w.Handle(world.Always(world.Reply{Status: code, Header: http.Header{"Location": {"/login;jsessionid=1?token=2"}}}))
				story.Deliver(w, world.Message("a"))
				w.WantText(fmt.Sprint("the warnings after ", code), fmt.Sprint(w.Logged("", "level=WARN")), words...)
			})
		})
	}
}

// Each series is there before its first event, so that a rate over the first is right. None comes or goes with messages.
func TestSeriesExistFromTheStart(t *testing.T) {
	story.RunUnbraked(t, []string{"FORWARD_CONCURRENCY=2", "PREFETCH=5", world.Fails500}, func(w *world.World, r *world.Replica) {
		time.Sleep(time.Second)
		for selector, values := range map[string]string{
			"deliveries_total{outcome":      "done unrecorded duplicate dead_letter parked returned",
			"duplicates_total{kind":         "done busy waiting dead conflict",
			"dead_letters_total{reason":     "rejected attempts-exhausted max-age unknown-outcome missing-id conflict",
			"request_seconds_count{outcome": "done defer fail reject unknown unreachable",
			"queue_paused{why":              "service store broker brake admin drain pre-stop",
			"session_ends_total{why": "cancelled queue-missing queue-down stream exclusive undecodable ack-timeout channel-closed connection-closed " +
				"network unreachable tls login-refused vhost-missing permission limit settings paused halted other",
		} {
			for value := range strings.FieldsSeq(values) {
				r.WantMetric(fmt.Sprintf("rabbitonce_%s=%q}", selector, value), 0)
			}
		}
		for name, value := range map[string]float64{
			"posts_in_flight": 0, "waiting": 0, "store_forecast_bytes": 0, "unrecorded_total": 0, "lease_lost_total": 0, "end_to_end_seconds_count": 0,
			"claim_seconds_count": 0, "session_up": 1, "service_up": 1, "store_up": 1, `build_info{version="simulated"}`: 1,
		} {
			r.WantMetric("rabbitonce_"+name, value)
		}
		series := func() (all []string) {
			families, _ := r.Registry.Gather()
			for _, f := range families {
				if f.GetName() == "rabbitonce_notice" { // has no rate, and would cost each idle queue fifty series
					continue
				}
				all = append(all, fmt.Sprint(f.GetName(), " ", len(f.GetMetric())))
			}
			return all
		}
		atStart := series()
		w.Handle(func(r world.Request) world.Reply {
			return world.Reply{Delay: 10 * time.Second, Status: map[string]int{"m-0": 400, "m-1": 500, "m-2": 502, "m-3": 503}[r.ID]}
		})
		w.Publish(append(world.IDs("m", 6), "m-5", "")...)
		time.Sleep(time.Second)
		q := r.Status().Queues[0]
		w.Want("in flight and waiting", []float64{float64(q.InFlight), float64(q.Waiting), r.Metric("rabbitonce_posts_in_flight"), r.Metric("rabbitonce_waiting")}, []float64{2, 3, 2, 3})
		time.Sleep(time.Hour)
		w.Want("series", series(), atStart)
	})
}

func TestAnIdleReplicaNoticesAStoreOutage(t *testing.T) {
	story.RunUnbraked(t, []string{"READY_REQUIRES=store"}, func(w *world.World, r *world.Replica) {
		time.Sleep(time.Minute)
		w.SetStore(world.StoreDown)
		time.Sleep(15 * time.Second)
		r.WantMetric("rabbitonce_store_up", 0)
		w.WantText("why it is not ready", fmt.Sprint(r.NotReady()), "store")
		w.SetStore(world.StoreUp)
		time.Sleep(15 * time.Second)
		r.WantState("consuming")
	})
}

func TestMetricsCountEveryWayOutOnce(t *testing.T) {
	world.Run(t, world.Options{}.With(world.RetryUnknown), func(t *testing.T, w *world.World) {
		r := w.Start("first", "RETRY_MAX_ATTEMPTS=2", "FORWARD_TIMEOUT=1s", "FORWARD_BRAKE_AFTER=0", "PREFETCH=100")
		for kind, c := range map[string]struct {
			n       int
			replies []world.Reply
		}{
			"fine":        {20, nil},
			"failing":     {3, []world.Reply{{Status: 500}}},
			"fails-first": {4, []world.Reply{{Status: 500}, {}}},
			"rejected":    {2, []world.Reply{{Status: 422}}},
			"busy":        {2, []world.Reply{story.RetryAfter(503, "1"), {}}},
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
