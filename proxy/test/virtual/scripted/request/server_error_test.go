package request

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

// Without an inbox, a 500 can follow saved work. These tests show what that costs, and what teaches an operator to pay less.

var exception = world.Reply{Status: http.StatusInternalServerError}

// firstDeadLetterError starts a replica, and returns the error in the dead letter of a message that gets this reply.
func firstDeadLetterError(w *world.World, reply world.Reply, settings ...string) string {
	w.Handle(world.Always(reply))
	w.Start("first", settings...)
	w.Publish("a")
	time.Sleep(time.Minute)

	w.Want("requests", len(w.Requests()), 1)
	w.WantDeadLetters("a unknown-outcome")
	text, _ := w.Broker.Messages(world.DeadLetterQueue)[0].Headers["x-rabbitonce-error"].(string) // "" fails the caller's check
	return text
}

func TestADeadLetterSaysHowToGetFewerOfItsKind(t *testing.T) {
	const (
		saved  = "may have saved the work"
		health = "set FORWARD_HEALTH_PATH"
	)
	redirect := func(location string) world.Reply {
		return world.Reply{Status: http.StatusFound, Header: http.Header{"Location": {location}}}
	}

	for name, c := range map[string]struct {
		reply    world.Reply
		settings []string
		says     []string
		omits    string
	}{
		"a 500":         {exception, nil, []string{saved, health}, "FORWARD_STATUS"},
		"a late 500":    {world.Reply{Status: 500, Delay: 30 * time.Second}, nil, []string{saved, health}, "time limit"},
		"a late 503":    {world.Reply{Status: 503, Delay: 30 * time.Second}, nil, []string{"came late", health}, "FORWARD_STATUS"},
		"another 5xx":   {world.Reply{Status: 520}, nil, []string{saved, health}, "FORWARD_STATUS"},
		"a health path": {exception, []string{"FORWARD_HEALTH_PATH=/up"}, []string{"the health path must check"}, health},
		"a form":        {redirect("/orders/17"), nil, []string{"FORWARD_STATUS_DONE", "FORWARD_DONE_TEXT"}, "https"},
		"forced https":  {redirect("https://service/messages"), nil, []string{"https address"}, "FORWARD_STATUS_DONE"},
		"a login":       {redirect("/login"), nil, []string{"credentials", "without doing the work"}, "FORWARD_STATUS_DONE"},
	} {
		world.RunCase(t, name, world.Options{}, func(t *testing.T, w *world.World) {
			text := firstDeadLetterError(w, c.reply, c.settings...)

			must.Contain(t, text, c.says...)
			must.Omit(t, text, c.omits)
		})
	}
}

func TestTheListOfDeadLettersNamesTheCauseWithoutTheAdvice(t *testing.T) {
	for name, c := range map[string]struct {
		reply   world.Reply
		setting string
		cause   string
	}{
		"an empty 500":    {exception, "FORWARD_STATUS_DONE=204", "the service may have saved the work before this error"},
		"an unlisted 201": {world.Reply{Status: 201, Body: "1"}, "FORWARD_STATUS_DONE=204", "FORWARD_STATUS_DONE lacks this status"},
	} {
		world.RunCase(t, name, world.Options{}, func(t *testing.T, w *world.World) {
			firstDeadLetterError(w, c.reply, c.setting)

			groups := w.Command("dead-letters", world.Queue).Stdout
			must.Contain(t, groups, c.cause)
			must.Omit(t, groups, "FORWARD_HEALTH_PATH")
		})
	}
}

func TestTheNoticesOf500sLeadToTheLog(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		w.Handle(world.Always(exception))
		r := w.Start("first")
		w.Publish(world.IDs("m", 30)...)
		time.Sleep(2 * time.Minute)

		must.Contain(t, w.Logged("dead letter", "reason=unknown-outcome")[0].String(), "Read the cause in the service's log")
		must.Contain(t, story.ShownNotice(r, "brake").Remedy.String(), "may have saved the work", "set FORWARD_HEALTH_PATH", "--release-brake")
	})
}

func TestAHandlerThatRollsBackPaysNothingForAnOutageOrFailingMessages(t *testing.T) {
	options := world.Options{Environ: []string{"FORWARD_STATUS_FAIL=500"}}

	world.RunCase(t, "the database is down for two minutes", options, func(_ *testing.T, w *world.World) {
		var isDown atomic.Bool
		w.Handle(func(world.Request) world.Reply {
			if isDown.Load() {
				return exception
			}
			return world.Reply{}
		})
		w.Start("first")
		story.Deliver(w, world.Message("before"))

		isDown.Store(true)
		ids := world.IDs("m", 120)
		for _, id := range ids {
			w.Publish(id)
			time.Sleep(time.Second)
		}
		isDown.Store(false)
		time.Sleep(20 * time.Minute)

		w.WantFinished()
	})

	world.RunCase(t, "300 messages fail", options, func(_ *testing.T, w *world.World) {
		w.Handle(failUnlessGood)
		w.Start("first")
		w.Publish(world.IDs("bad", 300)...)
		w.Publish("good")
		time.Sleep(5 * time.Second)

		w.WantRecord("good", dedup.StateDone)
		w.WantDeadLetters()
	})
}

func failUnlessGood(r world.Request) world.Reply {
	if strings.HasPrefix(r.ID, "good") {
		return world.Reply{}
	}
	return exception
}

// retryFailedMessages makes dead letters of messages that get 500, and retries them on a new replica that gives them this reply.
func retryFailedMessages(w *world.World, count int, reply world.Reply) {
	w.Handle(failUnlessGood)
	first := w.Start("first", "FORWARD_BRAKE_AFTER=0")
	w.Publish(world.IDs("bad", count)...)
	time.Sleep(2 * time.Minute)
	first.Stop()

	w.Handle(world.Always(reply))
	w.Script("good", world.Reply{})
	w.Start("second")
	story.WantPutBack(w, count, story.ByReason("unknown-outcome"))
}

func TestRetriedDeadLettersThatGet500AgainDoNotHoldUpLiveMessages(t *testing.T) {
	const deadLetters = 300

	world.Run(t, world.Options{}, func(_ *testing.T, w *world.World) {
		retryFailedMessages(w, deadLetters, exception)
		w.Publish("good")
		time.Sleep(5 * time.Second)

		w.WantRecord("good", dedup.StateDone)
		w.Want("requests", len(w.Requests()), 2*deadLetters+1)
		w.WantQueue(world.DeadLetterQueue, deadLetters, 0)
	})
}

func TestTheBrakeHoldsRetriedDeadLettersThatGetAGatewaysError(t *testing.T) {
	const deadLetters = 40

	world.Run(t, world.Options{}, func(_ *testing.T, w *world.World) {
		retryFailedMessages(w, deadLetters, world.Reply{Status: http.StatusGatewayTimeout, Body: "Gateway Timeout"})
		time.Sleep(time.Minute)

		w.Want("most are held", len(w.Requests())-deadLetters < deadLetters/2, true)
	})
}

func TestCheckAdvisesNoHealthPathThatIsSet(t *testing.T) {
	world.Run(t, world.Options{Environ: []string{"FORWARD_HEALTH_PATH=/health"}}, func(t *testing.T, w *world.World) {
		w.Handle(world.Always(world.Reply{Status: http.StatusGatewayTimeout}))

		report := w.Command("check", "--dry-request", "{}").Stdout
		must.Contain(t, report, "answered 504", "a proxy")
		must.Omit(t, report, "set FORWARD_HEALTH_PATH")
	})
}
