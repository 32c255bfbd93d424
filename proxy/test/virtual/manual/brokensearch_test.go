package manual

import (
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"
	_ "time/tzdata" // for a machine without zones

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/config/envfile"
	"rabbitonce/proxy/test/kit/doctest"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

// applicationSettings returns one block of the tested settings, with the address of the world's service.
func applicationSettings(t *testing.T, heading string) []string {
	block := strings.Split(doctest.Section(t, "docs/2-adopt/applications.md", heading), "```")[1]
	block = strings.ReplaceAll(block, "https://app.example.com", "http://"+world.ServiceAddress)

	return envfile.AsSystemd([]byte(block))
}

// publishOrders publishes the manual's sample order under each ID, 10 seconds apart.
func publishOrders(t *testing.T, w *world.World, ids ...string) {
	block := strings.Split(doctest.Section(t, safeMinimumPage, "## 2. Shape the request"), "```")[1]
	order := strings.TrimPrefix(block, "json")

	for _, id := range ids {
		w.PublishTo(world.Queue, amqp.Publishing{MessageId: id, Body: []byte(order)})
		time.Sleep(10 * time.Second)
	}
}

func TestTheRemedyForABrokenSearchWorksWithTheTestedSettings(t *testing.T) {
	runbook := doctest.Read(t, "docs/runbooks/RabbitonceSearchUntrusted.md")
	remedy := regexp.MustCompile(`FORWARD_ON_UNKNOWN=\w+`).FindString(runbook)

	for heading, c := range map[string]struct{ success, refusal world.Reply }{
		"### Tryton":         {world.Reply{Body: `{"result":[7,"session"]}`}, world.Reply{Body: `{"error":["UserError"]}`}},
		"### A SOAP service": {world.Reply{Body: "<createOrderResponse/>"}, world.Reply{Status: 500, Body: "<Fault/>"}},
	} {
		options := world.Options{Environ: applicationSettings(t, heading)}

		world.RunCase(t, heading, options, func(t *testing.T, w *world.World) {
			w.Handle(func(r world.Request) world.Reply {
				const session = "Session Ym90Ojc6c2Vzc2lvbg==" // bot:7:session
				authorization := r.Header.Get("Authorization")

				switch {
				case authorization != "" && authorization != session:
					return world.Reply{Status: http.StatusUnauthorized}
				case r.ID == "cut":
					return world.Reply{Drop: true}
				case strings.HasPrefix(r.ID, "invalid"):
					return c.refusal
				default: // also for each search, which thus finds nothing
					return c.success
				}
			})

			first := w.Start("first")
			publishOrders(t, w, "good", "cut", "invalid")
			time.Sleep(2 * time.Minute)
			w.WantText("the page", story.ShownNotice(first, "search").Page, "RabbitonceSearchUntrusted.md")

			first.Stop()
			w.Start("second", remedy)
			publishOrders(t, w, "invalid-later", "good-later")
			time.Sleep(5 * time.Minute)

			w.WantFinished("cut unknown-outcome", "invalid unknown-outcome", "invalid-later unknown-outcome")
			for _, id := range []string{"good", "cut", "invalid", "invalid-later", "good-later"} {
				w.Want("requests for "+id, len(w.Requests(id)), 1)
			}
		})
	}
}
