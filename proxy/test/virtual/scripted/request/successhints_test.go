package request

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

func TestPageAndLogNameTheSettingForAnApplicationsAnswer(t *testing.T) {
	redirect := func(to string) world.Reply {
		return world.Reply{Status: http.StatusFound, Header: http.Header{"Location": {to}}}
	}

	for name, c := range map[string]struct {
		settings string
		reply    world.Reply
		remedy   string
	}{
		"an unlisted 201":     {"FORWARD_STATUS_DONE=204", world.Reply{Status: 201}, "set FORWARD_STATUS_DONE=201"},
		"a refusal with 200":  {"FORWARD_STATUS_DONE=302 FORWARD_DONE_TEXT=/ticket/", world.Reply{Status: 200}, "FORWARD_STATUS_REJECT=200"},
		"a form's redirect":   {"", redirect("/ticket/15"), "FORWARD_STATUS_DONE=302 and FORWARD_DONE_TEXT=/ticket/"},
		"a missing text":      {"FORWARD_DONE_TEXT=Thanks", story.SignInPage, "after the work is saved and within the first 64 KiB"},
		"any redirect counts": {"FORWARD_STATUS_DONE=302", redirect("/"), "set FORWARD_DONE_TEXT"},
	} {
		t.Run(name, func(t *testing.T) {
			story.RunUnbraked(t, strings.Fields(c.settings+" FORWARD_BRAKE_AFTER=1"), func(w *world.World, r *world.Replica) {
				w.Handle(world.Always(c.reply))
				w.Publish("a")
				time.Sleep(3 * time.Second)

				r.WantAdmin("GET /queues/orders/messages", http.StatusOK, c.remedy)
				w.WantText("the warnings", fmt.Sprint(w.Logged("", "level=WARN")), c.remedy)
			})
		})
	}
}

func TestOneAnswerWithoutTheDoneTextReachesThePage(t *testing.T) {
	runWith204(t, "healthy", []string{"FORWARD_STATUS_DONE=200", "FORWARD_DONE_TEXT=Thanks"}, func(w *world.World, _ *front) {
		w.Handle(world.Always(world.Reply{Body: "Thanks"}))
		w.Script("a", story.SignInPage)
		r := startProven(w)
		w.Publish("a")
		time.Sleep(10 * time.Second)

		r.WantAdmin("GET /queues/orders/messages", http.StatusOK, "your service answered 200 without FORWARD_DONE_TEXT")
	})
}

func TestCheckWarnsIfItHangsUpAfterTheDoneText(t *testing.T) {
	const header = "HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n"
	page := header + "importing" + strings.Repeat(".", 100<<10)

	for name, c := range map[string]struct {
		reply world.Reply
		warns bool
	}{
		"the answer goes on": {world.Reply{Begin: page, Hang: true}, true},
		"the answer ends":    {world.Reply{Raw: page}, false},
	} {
		world.RunCase(t, name, world.Options{Environ: []string{"FORWARD_DONE_TEXT=importing"}}, func(_ *testing.T, w *world.World) {
			w.Handle(world.Always(c.reply))

			said := strings.Join(strings.Fields(w.Command("check", "--dry-request", "{}").Stdout), " ")

			w.WantText("the output", said, "a message would succeed")
			w.Want("it warns", strings.Contains(said, "had not ended"), c.warns)
		})
	}
}
