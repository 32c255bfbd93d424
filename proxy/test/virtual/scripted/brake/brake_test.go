package brake

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/output"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

// wrongSetting lets no message of a backlog through.
type wrongSetting struct {
	status     int    // of the service, until it is repaired
	idFrom     string // DEDUP_ID_FROM, until a restart
	last, hint string
	reason     string // of the dead letters
}

func TestTheBrakeLeavesTimeToCorrectAWrongSetting(t *testing.T) {
	for name, c := range map[string]wrongSetting{
		"wrong path, one attempt": {status: 404, last: "fail (status 404)", hint: "FORWARD_URL", reason: "attempts-exhausted"},
		"rejects everything":      {status: 400, last: "reject (status 400)", hint: "the service rejects the messages", reason: "rejected"},
		"no ID there":             {idFrom: "header:order-id", last: "missing-id", hint: "DEDUP_ID_FROM", reason: "missing-id"},
	} {
		world.RunCase(t, name, world.Options{}, c.test)
	}
}

func (c wrongSetting) test(t *testing.T, w *world.World) {
	backlog := world.IDs("order", 100)
	w.Publish(backlog...)
	w.Handle(world.Always(world.Reply{Status: c.status}))
	r := w.Start("first", "DEDUP_ID_FROM="+c.idFrom, "RETRY_MAX_ATTEMPTS=1", "FORWARD_BRAKE_AFTER=3")
	time.Sleep(5 * time.Second)
	b := r.Status().Queues[0].Brake
	if b == nil || b.InARow > 6 || b.Last != c.last || !strings.Contains(b.Hint, c.hint) { // three, and those in flight with the third
		t.Fatalf("brake: %+v", b)
	}
	r.WantState("waiting", c.last, c.hint)
	r.WantMetric(story.BrakeMetric, 1)
	w.WantLogged(1, story.BrakeOn, "level=WARN")
	w.WantText("the line", fmt.Sprint(w.Logged(story.BrakeOn)), "the last: "+c.last, output.Sentence(b.Hint))

	failures, previous := b.InARow, b.Since
	for _, pause := range []string{"12s..18s", "24s..36s", "48s..72s", "96s..144s"} {
		w.WantDuration("the pause", b.Next.Sub(previous), pause)
		previous = b.Next
		time.Sleep(time.Until(b.Next) - time.Millisecond)
		w.Want("failures before its end", r.Status().Queues[0].Brake.InARow, failures)
		time.Sleep(time.Second)
		b, failures = r.Status().Queues[0].Brake, failures+1
		w.Want("failures after it", b.InARow, failures)
	}

	if w.Handle(nil); c.idFrom != "" {
		r.Stop()
		r = w.Start("second")
	}
	time.Sleep(12 * time.Minute)
	if c.idFrom == "" {
		wantBrakeEnded(w)
	}
	r.WantState("consuming")
	r.WantMetric(story.BrakeMetric, 0)
	w.WantSettled()
	var ended []string
	for _, m := range w.Broker.Messages(world.DeadLetterQueue) {
		w.Want("the reason", m.Headers["x-rabbitonce-reason"], c.reason)
		ended = append(ended, m.ID)
	}
	w.Want("dead letters", len(ended), failures)
	for _, request := range w.Requests() {
		if request.Status == http.StatusOK {
			ended = append(ended, request.Header.Get("RabbitMQ-Message-Id"))
		}
	}
	w.Want("successes and dead letters", slices.Sorted(slices.Values(ended)), slices.Sorted(slices.Values(backlog)))
}

func TestOneIDForAllMakesConflictsAtFullSpeedAndTheBrakeNamesTheSetting(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		for _, id := range world.IDs("order", 100) {
			m := world.Message(id)
			m.Headers = amqp.Table{"tenant": "shop"}
			w.PublishTo(world.Queue, m)
		}

		r := w.Start("first", "DEDUP_ID_FROM=header:tenant")
		time.Sleep(15 * time.Second)

		w.WantQueue(world.DeadLetterQueue, 99, 0)
		r.WantState("waiting", "conflict", "DEDUP_ID_FROM")
		r.WantMetric(story.BrakeMetric, 1)
	})
}

func TestTheBrakeAdvisesNoOtherProtocolForAPortThatHasSpokenHTTP(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		w.Handle(world.Always(world.Reply{Drop: true}))
		w.Script("answered", world.Reply{Status: http.StatusUnprocessableEntity})
		r := w.Start("first")
		story.Deliver(w, world.Message("answered"))

		w.Publish(world.IDs("order", 10)...)
		time.Sleep(10 * time.Second)
		w.WantText("the hint", r.Status().Queues[0].Brake.Hint, "check the service's log for a crash")
	})
}

// startBraked returns a replica whose brake has been on for a second, and whose service is repaired. The message "d" waits.
func startBraked(w *world.World) *world.Replica {
	w.Handle(world.Always(world.Reply{Status: http.StatusBadGateway}))
	r := w.Start("first", "FORWARD_CONCURRENCY=1", "PREFETCH=10", "RETRY_BACKOFF=1h")
	w.Publish("a", "b", "c")
	time.Sleep(time.Second / 2)
	w.Publish("d")
	time.Sleep(time.Second / 2)
	r.WantMetric(story.BrakeMetric, 1)
	w.Handle(nil)
	return r
}

func TestTheBrakeSaysThatItHoldsOnlyRetries(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		w.Handle(world.Always(world.Reply{Status: http.StatusNotFound}))
		r := w.Start("first")
		w.Publish(world.IDs("order", 30)...)
		time.Sleep(11 * time.Second)

		w.Want("held", r.Status().Queues[0].Brake.Holds, "retries")
		r.WantState("waiting", "fail (status 404)", "FORWARD_URL")
		r.WantMetric(story.BrakeMetric, 1)
		r.WantMetric(`rabbitonce_brake_holds{what="retries"}`, 1)
		r.WantMetric(`rabbitonce_brake_holds{what="all"}`, 0)
		w.WantLogged(1, story.BrakeOnForRetries, "level=WARN")
		w.WantLogged(0, story.BrakeOn)
		w.Want("requests", len(w.Requests()), 2*30)
	})
}

func TestAResumeReachesAHeldRetryAtOnce(t *testing.T) {
	world.Run(t, world.Options{}.With(world.Fails500), func(t *testing.T, w *world.World) {
		repair := story.BreakServiceOf(w, "first")
		r := w.Start("first")
		w.Publish(world.IDs("order", 10)...)
		time.Sleep(170 * time.Second) // between two turns

		repair()
		r.WantAdmin(story.ResumeRequest, http.StatusOK)
		time.Sleep(time.Second)
		wantBrakeEnded(w)

		time.Sleep(10 * time.Minute)
		w.WantFinished()
	})
}

func TestAReleaseLetsHeldRetriesBecomeDeadLetters(t *testing.T) {
	world.Run(t, world.Options{}.With(world.Fails500), func(t *testing.T, w *world.World) {
		story.BreakServiceOf(w, "first")
		r := w.Start("first")
		w.Publish(world.IDs("bad", 10)...)
		time.Sleep(time.Minute)

		r.WantAdmin(story.ResumeRequest+"?release_brake=true", http.StatusOK)
		time.Sleep(14 * time.Minute)
		r.WantMetric(story.BrakeMetric, 0)
		w.WantQueue(world.DeadLetterQueue, 10, 0)
	})
}

func TestAResumeEndsTheBrakesPause(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		r := startBraked(w)
		r.WantAdmin(story.ResumeRequest, http.StatusOK)
		time.Sleep(time.Second)
		w.WantRequests("a #1 502", "b #1 502", "c #1 502", "d #1 200 @1s")
		wantBrakeEnded(w)
	})
}

func TestAPauseNeitherWaitsForTheBrakeNorReleasesIt(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		r := startBraked(w)
		story.WantAnsweredAt(w, r.Admin(story.PauseAndWait), "2s") // when the failed messages are in their new dead-letter queue
		w.Until(time.Minute)
		w.Want("consumers", w.Broker.Consumers(world.Queue), 0)
		r.WantMetric(story.BrakeMetric, 1)
		r.WantAdmin(story.ResumeRequest, http.StatusOK)
		time.Sleep(time.Second)
		w.WantRequests("a #1 502", "b #1 502", "c #1 502", "d #1 200 @1m")
		w.WantDeadLetters("a unknown-outcome", "b unknown-outcome", "c unknown-outcome")
	})
}

func TestMalformedMessagesPassTheBrakeAfterASuccess(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		w.Start("first", "FORWARD_BRAKE_AFTER=3", "FORWARD_CONCURRENCY=1", "PREFETCH=1")
		var requests, dead []string
		for i, id := range world.IDs("m", 10) {
			body, status := `{"customer":1}`, http.StatusOK
			if 0 < i && i < 9 {
				body, status, dead = `{"customer":null}`, http.StatusUnprocessableEntity, append(dead, id+" rejected")
			}
			w.Script(id, world.Reply{Status: status})
			w.PublishTo(world.Queue, amqp.Publishing{MessageId: id, ContentType: "application/json", Body: []byte(body)})
			requests = append(requests, fmt.Sprint(id, " #1 ", status))
		}
		time.Sleep(time.Minute) // growing pauses would take ten
		w.WantRequests(requests...)
		w.WantDeadLetters(dead...)
		w.WantLogged(1, story.BrakeOn)
	})
}
