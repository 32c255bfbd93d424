package commands

import (
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/world"
)

// publisher remembers when it has published each ID.
type publisher struct {
	world       *world.World
	ids         []string
	publishedAt map[string]time.Time
}

func newPublisher(w *world.World) *publisher {
	return &publisher{world: w, publishedAt: map[string]time.Time{}}
}

func (p *publisher) publish(ids ...string) {
	for _, id := range ids {
		p.ids = append(p.ids, id)
		p.publishedAt[id] = time.Now()
		p.world.Publish(id)
	}
}

// resendAsAdvised resends from the time that the warning names, at a pace that loses nothing.
func (p *publisher) resendAsAdvised(t *testing.T, r *world.Replica) {
	t.Helper()
	advice := r.Command("inspect", world.Queue).Stdout
	match := regexp.MustCompile(`Check all messages since (\S+)\.`).FindStringSubmatch(advice)
	if match == nil {
		t.Fatalf("no time is named in:\n%s", advice)
	}

	// The store skips a resend only if it has a record of the original.
	must.Contain(t, advice, "resend what the service lacks")

	since, err := time.Parse(time.RFC3339, match[1])
	must.Succeed(t, err)
	p.world.Want("the time is after the first order, long ago", since.After(p.publishedAt[p.ids[0]]), true)

	for _, id := range p.ids {
		if !p.publishedAt[id].Before(since) {
			p.world.Publish(id)
			time.Sleep(time.Second)
		}
	}
}

func succeededIDs(w *world.World) (ids []string) {
	for _, request := range w.Requests() {
		if request.Status == http.StatusOK {
			ids = append(ids, request.ID)
		}
	}

	slices.Sort(ids)
	return ids
}

func TestResendingFromTheNamedTimeBringsBackWhatAStopHasDropped(t *testing.T) {
	const workTime = time.Minute
	oneAtATime := []string{"FORWARD_CONCURRENCY=1", "PREFETCH=2", "FORWARD_TIMEOUT=2m"}

	for name, c := range map[string]struct {
		arguments  amqp.Table
		beforeStop func(*world.World, *publisher)
	}{
		"a backlog under a TTL": {amqp.Table{"x-message-ttl": time.Hour.Milliseconds()}, func(w *world.World, p *publisher) {
			w.Handle(world.Always(world.Reply{Status: http.StatusOK, Delay: workTime}))
			p.publish(world.IDs("early", 55)...)
			time.Sleep(45 * workTime)
		}},
		"a backlog under a length limit": {amqp.Table{"x-max-length": int64(60)}, func(w *world.World, p *publisher) {
			w.Handle(world.Always(world.Reply{Status: http.StatusOK, Delay: workTime}))
			p.publish(world.IDs("early", 55)...)
			time.Sleep(45 * workTime)
		}},
		"a retry under a TTL": {amqp.Table{"x-message-ttl": (10 * time.Minute).Milliseconds()}, func(w *world.World, p *publisher) {
			w.Handle(world.Always(world.Reply{Status: http.StatusTooManyRequests}))
			p.publish("deferred")
			time.Sleep(time.Hour)
		}},
	} {
		world.RunCase(t, name, world.Options{Arguments: c.arguments, Environ: oneAtATime}, func(t *testing.T, w *world.World) {
			r := w.Start("first")
			p := newPublisher(w)
			p.publish("long-ago")
			time.Sleep(2 * time.Hour)
			c.beforeStop(w, p)

			r.SetPaused(true)
			w.Handle(world.Always(world.Reply{Status: http.StatusOK}))
			time.Sleep(2 * workTime)
			p.publish(world.IDs("late", 70)...)
			time.Sleep(65 * time.Minute)
			r.SetPaused(false)
			time.Sleep(time.Minute)
			w.Want("some are lost", len(succeededIDs(w)) < len(p.ids), true)

			p.resendAsAdvised(t, r)
			time.Sleep(time.Minute)
			w.Want("successes", succeededIDs(w), slices.Sorted(slices.Values(p.ids)))
		})
	}
}

func TestNoTimeIsNamedForABacklogOfUnknownAge(t *testing.T) {
	world.Run(t, world.Options{Arguments: amqp.Table{"x-max-length": int64(500)}}, func(t *testing.T, w *world.World) {
		w.Handle(world.Always(world.Reply{Status: http.StatusOK, Delay: 20 * time.Second}))
		w.Publish(world.IDs("early", 400)...)
		r := w.Start("first", "FORWARD_CONCURRENCY=1", "PREFETCH=2")
		time.Sleep(2 * time.Minute)

		r.SetPaused(true)
		time.Sleep(time.Minute)
		w.Publish(world.IDs("late", 200)...)
		time.Sleep(time.Minute)

		advice := r.Command("inspect", world.Queue).Stdout
		must.Contain(t, advice, "resend what the service lacks", "much older than the stop")
		must.Omit(t, advice, "all messages since")
	})
}

func TestTheRefusalOfAnEditLeadsToACorrection(t *testing.T) {
	const corrected = "a corrected body"

	for name, correctedID := range map[string]string{"with a new ID": "order-b", "with the same ID": "order"} {
		world.RunCase(t, name, world.Options{Environ: []string{world.SharedStore}}, func(t *testing.T, w *world.World) {
			w.Handle(func(r world.Request) world.Reply {
				if r.Body == corrected {
					return world.Reply{Status: http.StatusOK}
				}
				return world.Reply{Status: http.StatusInternalServerError}
			})
			w.Start("first")
			w.Publish("order")
			time.Sleep(2 * time.Minute)

			refusal := w.Command("dead-letters", "edit", world.Queue, "--id", "order", "--keep-body").Stderr
			must.Contain(t, refusal, "discard it, and publish the corrected message with a new ID")
			w.Want("the exit code of discard", w.Command("dead-letters", "discard", world.Queue, "--id", "order", "--yes").Code, 0)
			if correctedID == "order" {
				_, forget, _ := strings.Cut(refusal, "before you publish: rabbitonce ")
				w.Want("the exit code of "+forget, w.Command(strings.Fields(forget)...).Code, 0)
			}

			message := world.Message(correctedID)
			message.Body = []byte(corrected)
			w.PublishTo(world.Queue, message)
			time.Sleep(time.Minute)
			w.WantDeadLetters()

			w.Publish("order") // a duplicate of the original must not be sent
			time.Sleep(time.Minute)
			w.WantRequests("order #1 500", correctedID+" #1 200")
		})
	}
}

// A replica may be processing a resend, whose work a new ID would repeat.
func TestTheRefusalOfAnEditAdvisesNoNewIDWhileTheStoreIsDown(t *testing.T) {
	world.Run(t, world.Options{Environ: []string{world.SharedStore}}, func(t *testing.T, w *world.World) {
		w.Handle(func(world.Request) world.Reply { return world.Reply{Status: http.StatusInternalServerError} })
		w.Start("first")
		w.Publish("order")
		time.Sleep(2 * time.Minute)
		w.SetStoreDown(true)

		refusal := w.Command("dead-letters", "edit", world.Queue, "--id", "order", "--keep-body").Stderr
		must.Contain(t, refusal, "an outcome was unknown")
		must.Omit(t, refusal, "new ID")
	})
}
