package brake

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

func wantBrakeEnded(w *world.World) {
	time.Sleep(story.NoticeDebounce)
	w.WantLogged(1, story.NoticeEnded, "notice=brake")
}

func TestOneBadMessageAtAStartLeavesTheBrakeOff(t *testing.T) {
	world.Run(t, world.Options{}.With(world.Fails500), func(t *testing.T, w *world.World) {
		w.Handle(world.Always(world.Reply{Status: http.StatusInternalServerError}))
		w.Start("first")
		w.Publish("a")
		w.Until(13 * time.Minute)

		w.WantLogged(0, story.BrakeOnForRetries)
		w.WantDeadLetters("a attempts-exhausted")
	})
}

func TestTheBrakeIsReportedOnlyWhileItHoldsSomething(t *testing.T) {
	for _, status := range []int{http.StatusInternalServerError, http.StatusUnprocessableEntity} {
		world.RunCase(t, fmt.Sprint(status), world.Options{}.With(world.Fails500), func(t *testing.T, w *world.World) {
			w.Handle(world.Always(world.Reply{Status: status}))
			r := w.Start("first", "RETRY_MAX_ATTEMPTS=4")
			w.Publish("a", "b", "c")

			for dead := 0; dead < 3 && w.Elapsed() < time.Hour; dead, _ = w.Broker.Count(world.DeadLetterQueue) {
				time.Sleep(10 * time.Second)
				r.WantMetric(story.BrakeMetric, 1)
			}

			time.Sleep(2 * time.Minute)
			r.WantState("consuming")
			r.WantMetric(story.BrakeMetric, 0)
			r.WantMetric(`rabbitonce_brake_holds{what="retries"}`, 0)
			r.WantMetric(`rabbitonce_brake_holds{what="all"}`, 0)

			// Nothing has shown a repair, so the next failure is enough.
			w.Publish("d")
			time.Sleep(10 * time.Second)
			r.WantMetric(story.BrakeMetric, 1)
		})
	}
}

func TestABrakeThatFlapsIsLoggedOnce(t *testing.T) {
	world.Run(t, world.Options{}.With(world.Fails500), func(t *testing.T, w *world.World) {
		const outage = 210 * time.Second
		w.Handle(func(r world.Request) world.Reply {
			if w.Elapsed() < outage && !strings.HasSuffix(r.ID, "0") {
				return world.Reply{Status: http.StatusInternalServerError}
			}
			return world.Reply{}
		})

		w.Start("first", "FORWARD_BRAKE_AFTER=5", "RETRY_BACKOFF=1h")
		for i := 0; w.Elapsed() < outage+2*time.Minute; i++ {
			if i == int(outage.Seconds())-1 {
				w.WantLogged(0, story.NoticeEnded, "notice=brake")
			}
			w.Publish(fmt.Sprint("order-", i))
			time.Sleep(time.Second)
		}

		w.WantLogged(1, story.BrakeOnForRetries)
		w.WantLogged(1, "most requests fail", "level=WARN")
		w.WantLogged(1, story.NoticeEnded, "notice=brake")
	})
}
