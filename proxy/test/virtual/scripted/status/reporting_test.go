package status

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/dedup"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

func TestOfFailedAttemptsInARowTheFirstIsLogged(t *testing.T) {
	world.Run(t, world.Options{}.With(world.Fails500), func(_ *testing.T, w *world.World) {
		w.Script("a", story.RepliesWith(500, 500, 200)...)
		w.Start("first")
		w.Publish("a")
		time.Sleep(time.Minute)
		w.WantLogged(1, "", "id=a")
		w.WantLogged(1, story.RetryLine, "level=INFO", "outcome=fail", "status=500", "attempt=1")
	})
}

func TestTheNextAttemptIsReportedWithTheBrakeInMind(t *testing.T) {
	world.Run(t, world.Options{}.With(world.Fails500), func(_ *testing.T, w *world.World) {
		later := story.DeferredBy(3600)
		later.Delay = 3 * time.Second
		w.Script("dead", world.Reply{Delay: time.Second, Status: 400})
		w.Script("due", world.Reply{Delay: 2 * time.Second, Status: 500})
		w.Script("later", later)
		w.Publish("dead", "due", "later")
		r := w.Start("first", "FORWARD_BRAKE_AFTER=1")
		w.Until(6 * time.Second)
		next := map[string]*time.Time{}
		for _, f := range r.Queues[0].RecentFailures() {
			next[f.ID] = f.Next
		}
		brakeEnds, line := r.Status().Queues[0].Brake.Next, w.Logged(story.RetryLine, "id=due")[0]
		w.Want("next attempts", []*time.Time{next["dead"], next["due"]}, []*time.Time{nil, &brakeEnds})
		w.WantDuration("the attempt after Retry-After", time.Until(*next["later"]), "59m..72m")
		w.WantDuration("again_in", brakeEnds.Sub(line.At), line.Fields["again_in"].(string))
	})
}

func TestAPlain202IsWarnedOfOnceWithLongWork(t *testing.T) {
	for setting, want := range map[string]int{world.LongWork: 1, "FORWARD_WORK_MAX=": 0} {
		world.RunCase(t, setting, world.Options{}, func(_ *testing.T, w *world.World) {
			const warning = "a 202 counted as done"
			w.Handle(world.Always(world.Reply{Status: 202}))
			w.Script("job", world.Accept)
			w.Script("done", world.Reply{})
			w.Start("first", setting)
			if w.Publish("done"); want > 0 {
				w.Publish("job")
			}
			time.Sleep(time.Second)
			w.WantLogged(0, warning)
			w.Publish("a", "b")
			time.Sleep(time.Second)
			w.WantLogged(want, warning)
			for _, line := range w.Logged(warning) {
				w.WantText("the warning", line.String(), "FORWARD_STATUS_ACCEPTED")
			}
		})
	}
}

func TestAConflictStaysListedWhenTheOtherMessageSucceeds(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		r := w.Start("first")
		for _, body := range []string{"first", "second", "first"} {
			w.PublishTo(world.Queue, amqp.Publishing{MessageId: "a", Body: []byte(body)})
			time.Sleep(5 * time.Second)
		}
		if list := r.Queues[0].RecentFailures(); len(list) != 1 || list[0].ID != "a" || list[0].Why != "dead letter: conflict" {
			t.Errorf("recent failures: %+v", list)
		}
		w.WantText("the log", w.Logged("dead letter", "level=WARN")[0].String(), "the same event, discard", "under a new ID")
	})
}

func TestDeadLettersWithoutAnIDAreCountedAndExplained(t *testing.T) {
	world.Run(t, world.Options{}, func(_ *testing.T, w *world.World) {
		r := w.Start("first")
		w.Publish("", "", "")
		time.Sleep(time.Minute)
		w.Want("the count", r.Queues[0].MissingIDDeadLetters(), int64(3))
		w.WantText("the log", w.Logged("dead letter", "level=WARN")[0].String(), "message_id", "choose-the-id.md")
	})
}

func TestBodiesThatGiveNoRequestBrakeAndNameTheSetting(t *testing.T) {
	world.Run(t, world.Options{}, func(_ *testing.T, w *world.World) {
		r := w.Start("first", "FORWARD_BODY=json:/message")
		w.PublishTo(world.Queue, amqp.Publishing{MessageId: "good", Body: []byte(`{"message":1}`)})
		time.Sleep(time.Second)
		w.Publish(world.IDs("bad", 20)...)
		time.Sleep(5 * time.Second)
		r.WantState("waiting", "FORWARD_BODY")
	})
}

func TestThreeAnswers409InARowGiveAHintUntilASuccess(t *testing.T) {
	world.Run(t, world.Options{}.With(world.RetryUnknown), func(_ *testing.T, w *world.World) {
		w.Script("a", story.RepliesWith(409, 409, 503, 409, 409, 409, 200)...)
		r := w.Start("first", "RETRY_BACKOFF=1s", "FORWARD_BRAKE_AFTER=0")
		w.Publish("a")
		for n := 1; n <= 7; n++ {
			w.Await("the next request", func() bool { return len(w.Requests()) == n })
			time.Sleep(10 * time.Millisecond)
			w.Want("a hint", strings.Contains(r.Status().Queues[0].Hint, "FORWARD_STATUS_REJECT=400,409,422"), n == 6)
			if n == 5 { // an unreachable service does not end the row
				w.SetDown(world.ServiceAddress, true)
				time.Sleep(2 * time.Second)
				w.SetDown(world.ServiceAddress, false)
			}
		}
	})
}

func TestTheStatusCountsWhatBecameOfMessages(t *testing.T) {
	world.Run(t, world.Options{}.With(world.RetryUnknown), func(_ *testing.T, w *world.World) {
		w.Script("a", story.RepliesWith(502, 500, 500, 503, 503, 503, 200)...)
		w.Script("b", world.Reply{Status: 400})
		r := w.Start("first", "RETRY_BACKOFF=1s", "FORWARD_BRAKE_AFTER=0")
		w.Publish("a", "b", "c", "c")
		time.Sleep(2 * time.Minute)
		want := map[string]uint64{"done": 2, "duplicates": 1, "deferred": 3, "failed": 2, "unknown": 1, "dead_letters": 1, "unrecorded": 0}
		w.Want("counts", r.Status().Queues[0].Counts, want)
	})
}

// stuckLog is a log whose reader stops at the first settlement.
type stuckLog struct{ resumed <-chan struct{} }

func (stuckLog) Enabled(context.Context, slog.Level) bool { return true }
func (l stuckLog) WithAttrs([]slog.Attr) slog.Handler     { return l }
func (l stuckLog) WithGroup(string) slog.Handler          { return l }

func (l stuckLog) Handle(_ context.Context, r slog.Record) error {
	if r.Message == "settled" {
		<-l.resumed
	}
	return nil
}

// The store's goroutines renew the leases of requests in flight, so they must never wait for the log.
func TestAStuckLogHoldsUpNoClaim(t *testing.T) {
	var log stuckLog
	world.Run(t, world.Options{Log: func(string) *slog.Logger { return slog.New(log) }}, func(_ *testing.T, w *world.World) {
		resume := make(chan struct{})
		log.resumed = resume
		w.Start("first")
		for _, id := range world.IDs("m", 6) {
			w.Publish(id)
			time.Sleep(time.Second)
			w.WantRecord(id, dedup.StateDone)
		}
		close(resume)
		time.Sleep(time.Second)
		w.WantSettled()
	})
}
