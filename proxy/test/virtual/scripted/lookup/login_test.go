package lookup

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"rabbitonce/proxy/status"
	"rabbitonce/proxy/test/kit/fakebroker"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

func TestAQueueWaitsUntilItsHealthCheckFailsWithAMadeUpSession(t *testing.T) {
	runShop(t, "errors come with 200", searchingForHealth, func(_ *testing.T, w *world.World, app *shop) {
		app.set(shopHabits{denied: world.Always(world.Reply{Body: "errors"})})
		r := app.start("FORWARD_FAIL_TEXT=")
		app.publishEach(time.Minute, "a")

		app.wantHeld(r, "made-up session", "FORWARD_FAIL_TEXT")
		app.wantLogins(1)
		w.WantQueue(world.Queue, 1, 0)

		r.Stop()
		r.StartAgain("FORWARD_FAIL_TEXT=errors")
		time.Sleep(time.Second)
		app.wantExact("a")
	})

	for name, denied := range map[string]world.Reply{"429": {Status: 429}, "503": {Status: 503}, "no answer": {Drop: true}} {
		runShop(t, name+" proves nothing", nil, func(_ *testing.T, w *world.World, app *shop) {
			app.set(shopHabits{denied: world.Always(denied)})
			app.start()
			app.publishEach(10*time.Second, "a")
			w.WantQueue(world.Queue, 1, 0)

			app.set(shopHabits{})
			time.Sleep(3 * time.Second)
			app.wantExact("a")
		})
	}
}

func TestQueuesShareASessionButNotTheirHealth(t *testing.T) {
	settings := []string{"QUEUES=orders,refunds", "QUEUE_REFUNDS_FORWARD_HEALTH_PATH=/forbidden"}

	runShop(t, "one queue lacks a right", settings, func(_ *testing.T, w *world.World, app *shop) {
		app.set(answering("/forbidden", world.Reply{Status: http.StatusForbidden}))
		app.start()

		ids := world.IDs("order", 30)
		app.publishEach(time.Second, ids...)
		app.wantExact(ids...)
		w.WantLogged(0, "waiting", "queue=orders")
	})
}

func TestReplicasThatLogEachOtherOutLoseNothing(t *testing.T) {
	runShop(t, "one user", nil, func(_ *testing.T, w *world.World, app *shop) {
		app.set(shopHabits{oneSession: true})
		app.start()
		w.Start("second")

		ids := world.IDs("order", 40)
		app.publishEach(time.Second, ids...)
		time.Sleep(2 * time.Minute)
		app.wantExact(ids...)
	})
}

func TestAShutdownDoesNotWaitForALogin(t *testing.T) {
	runShop(t, "it hangs", nil, func(_ *testing.T, w *world.World, app *shop) {
		app.set(answering("/login", world.Reply{Hang: true}))
		w.WantDuration("the shutdown", app.start().Stop(), "0s..1s")

		time.Sleep(time.Second)
		w.Want("the login is open", app.requestsTo("/login")[0].Ended.IsZero(), false)
	})
}

func TestALoginServesOtherOptions(t *testing.T) {
	// working answers the messages that have a session.
	working := func(app *shop, handler func(world.Request) world.Reply) shopHabits {
		return shopHabits{replace: func(r world.Request) *world.Reply {
			if _, known := app.sessions[sessionOf(r)]; known && r.Path == "/messages" {
				return new(handler(r))
			}
			return nil
		}}
	}

	for _, status := range []int{200, 400, 401} {
		settings := []string{"FORWARD_BATCH=10", world.RetryUnknown}

		runShop(t, fmt.Sprint("batches, ", status), settings, func(_ *testing.T, w *world.World, app *shop) {
			habits := working(app, func(r world.Request) world.Reply {
				for _, entry := range story.EntriesOf(r) {
					app.orderLocked(world.Request{ID: entry.Key})
				}
				return story.Listed(story.EntriesOf(r))
			})
			habits.endEvery = 25
			habits.denied = func(r world.Request) world.Reply {
				if r.Path == "/me" {
					return world.Reply{Status: http.StatusUnauthorized}
				}
				return world.Reply{Status: status, Body: "Please log in"}
			}
			app.set(habits)
			app.start()

			ids := world.IDs("order", 60)
			w.Publish(ids...)
			time.Sleep(3 * time.Minute)
			app.wantExact(ids...)
			app.wantLogins(3)
		})
	}

	runShop(t, "long work", []string{world.LongWork}, func(_ *testing.T, w *world.World, app *shop) {
		app.set(working(app, world.Always(world.Accept)))
		app.start()
		app.revoke()
		app.publishEach(10*time.Second, "a")

		app.revoke()
		w.JobOf(w.Requests("a")[1]).Report("done")
		time.Sleep(time.Minute)
		w.Want("requests", len(w.Requests("a")), 2)
		w.WantFinished()
	})

	runShop(t, "replies", []string{"REPLY_TO=replies.*"}, func(_ *testing.T, w *world.World, app *shop) {
		w.Declare(story.ReplyQueue, nil)
		app.set(shopHabits{denied: world.Always(world.Reply{Status: http.StatusBadRequest})})
		app.start()
		app.revoke()

		story.CallWith(w, story.ReplyQueue, "a")
		time.Sleep(5 * time.Second)
		w.Want("replies", story.AnsweredCalls(w), []string{"a"})
		story.WantCallsDone(w)
	})
}

func TestAnErrorStatusCountsAsDoneOnlyWithALiveSession(t *testing.T) {
	runShop(t, "404", []string{"FORWARD_STATUS_DONE=201,404", world.RetryUnknown}, func(_ *testing.T, w *world.World, app *shop) {
		app.set(shopHabits{denied: world.Always(world.Reply{Status: http.StatusNotFound})})
		w.Script("gone", world.Reply{Status: http.StatusNotFound})
		app.start()
		app.publishEach(time.Second, "gone")

		app.revoke()
		app.publishEach(time.Minute, "a", "b")
		app.wantExact("a", "b")
		w.Want("requests for what is gone", len(w.Requests("gone")), 1)
	})
}

func TestAUsedUpQuotaIsNotBlamedOnTheLogin(t *testing.T) {
	runShop(t, "403", nil, func(_ *testing.T, w *world.World, app *shop) {
		app.set(answering("/me", world.Reply{Status: http.StatusForbidden}))
		r := app.start()
		time.Sleep(time.Minute)

		w.WantText("the notice", story.NoticesFrom(r, status.SeverityStopped), "no session that the service accepts", "works, but")
	})
}

func TestAFailingLoginUnderATTLWarns(t *testing.T) {
	runShop(t, "in a policy", []string{story.WithManagement}, func(t *testing.T, w *world.World, app *shop) {
		w.Broker.SetPolicy(fakebroker.Policy{Name: "ttl", Pattern: "^orders$", Definition: map[string]any{"message-ttl": 60_000}})
		app.set(shopHabits{password: "other"})
		r := w.Start("first")
		w.Publish("a")
		time.Sleep(70 * time.Second)

		must.Contain(t, story.ShownNotice(r, "login").Meanwhile, "a TTL of 1 min", "are lost, because")
		w.Want("the warning", story.ShownNotice(r, "dropped").What, story.MayHaveDropped)
	})
}
