package status

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"rabbitonce/proxy/output"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

// exportedNotices returns the labels of each series of the metric.
func exportedNotices(t *testing.T, r *world.Replica) (series []string) {
	families, err := r.Registry.Gather()
	must.Succeed(t, err)

	for _, family := range families {
		if family.GetName() != "rabbitonce_notice" {
			continue
		}
		for _, metric := range family.GetMetric() {
			labels := metric.GetLabel()
			series = append(series, labels[0].GetValue()+"/"+labels[1].GetValue()+"/"+labels[2].GetValue())
		}
	}
	return series
}

func TestANoticeIsLoggedAndExportedFromItsBeginningToItsEnd(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		const unreachable = "the service cannot be reached"
		w.SetDown(world.ServiceAddress, true)
		r := w.Start("first")

		w.Until(31 * time.Second) // until then, the service may be starting
		w.WantLogged(1, unreachable, "level=WARN", "queue=orders", "notice=service",
			"see="+output.ManualAddress+"docs/runbooks/RabbitonceServiceDown.md")
		w.Want("series", exportedNotices(t, r), []string{"service/orders/stopped"})

		w.Until(61 * time.Minute)
		w.WantLogged(2, unreachable, "level=WARN")

		w.SetDown(world.ServiceAddress, false)
		time.Sleep(3 * story.NoticeRound)
		w.Want("series", len(exportedNotices(t, r)), 0)
		w.WantLogged(0, story.NoticeEnded)

		time.Sleep(story.NoticeDebounce)
		w.WantLogged(1, story.NoticeEnded, "level=INFO", "queue=orders", "notice=service", "was="+unreachable)
	})
}

func TestANoticeOfPublishingHasNoQueue(t *testing.T) {
	world.Run(t, world.Options{Environ: []string{"PUBLISH_TO=shop/#"}}, func(t *testing.T, w *world.World) {
		w.SetDown(world.BrokerAddress, true)
		r := w.Start("first")
		w.Until(time.Minute)

		w.WantLogged(1, "the service cannot publish", "notice=publishing")
		w.Want("series", exportedNotices(t, r), []string{"broker/orders/stopped", "publishing//stopped"})
	})
}

func TestLongRequestsAreInformationUntilOneTimesOut(t *testing.T) {
	world.Run(t, world.Options{Environ: []string{"FORWARD_TIMEOUT=10m"}}, func(t *testing.T, w *world.World) {
		w.Handle(world.Always(world.Reply{Hang: true}))
		r := w.Start("first")
		w.Publish(world.IDs("m", 12)...)

		w.Until(9 * time.Minute)
		w.Want("series", exportedNotices(t, r), []string{"hanging/orders/info"})
		w.WantLogged(0, "", "level=WARN", "notice=hanging")

		w.Until(10*time.Minute + time.Second)
		must.Omit(t, story.StatusPageOf(r), `"top"><span class="mark ok`)

		w.Until(11 * time.Minute)
		w.WantLogged(1, "does not answer them", "level=WARN", "notice=hanging")
		r.WantMetric(`rabbitonce_notice{name="hanging"}`, 1)
	})
}

func TestTroubleBetweenTwoRoundsIsLogged(t *testing.T) {
	world.RunCase(t, "the brake", world.Options{}.With(world.Fails500), func(_ *testing.T, w *world.World) {
		w.Handle(world.Always(world.Reply{Status: http.StatusInternalServerError}))
		r := w.Start("first", "FORWARD_BRAKE_AFTER=3")
		w.Publish("a", "b", "c")
		w.Until(time.Second)

		w.Handle(world.Always(world.Reply{}))
		w.Publish("good")
		w.Until(story.NoticeRound - time.Second)

		r.WantMetric(story.BrakeMetric, 0)
		w.WantLogged(1, story.BrakeOnForRetries, "level=WARN")
	})

	world.RunCase(t, "the service", world.Options{}, func(_ *testing.T, w *world.World) {
		w.Start("first")
		w.Until(time.Second)

		w.SetDown(world.ServiceAddress, true)
		w.Publish("a")
		w.Until(1100 * time.Millisecond)
		w.SetDown(world.ServiceAddress, false)
		w.Until(story.NoticeRound - time.Second)

		w.WantLogged(1, "waiting", "level=WARN", "part=service")
		w.WantLogged(1, "up", "part=service")
	})
}

func TestNoNoticePutsTheServicesAnswerIntoTheLog(t *testing.T) {
	const private = "card 4111"

	for notice, code := range map[string]int{"brake": http.StatusInternalServerError, "unlisted-2xx": http.StatusOK} {
		test := func(t *testing.T, w *world.World) {
			w.Handle(world.Always(world.Reply{Status: code, Body: private}))
			r := w.Start("first")
			w.Publish(world.IDs("m", 40)...)
			w.Until(6 * time.Minute)

			must.Contain(t, r.Command("inspect", world.Queue).Stdout, "; response: "+private)
			must.Contain(t, fmt.Sprint(w.Logs()), "notice="+notice)
			must.Omit(t, fmt.Sprint(w.Logs()), private)
		}

		options := world.Options{Environ: []string{"FORWARD_STATUS_DONE=204"}}
		world.RunCase(t, notice, options, test)
		world.RunCase(t, notice+" under retry", options.With(world.RetryUnknown), test)
	}
}

func TestCheckDoesNotWarnOfInformation(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		w.Start("first")
		for range 2 {
			w.Publish(world.IDs("m", 120)...)
			time.Sleep(time.Minute)
		}

		report := w.Command("check").Stdout
		must.Contain(t, report, story.SkippedInARow)
		must.Omit(t, report, "warn  process")
	})
}
