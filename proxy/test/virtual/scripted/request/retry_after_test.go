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

// Forty waiting messages overfill the prefetch, so that they also spend short waits in the wait queue of RETRY_HOLD.
// A single message is late only by the first use of a wait queue, which takes publish.SettlingTime.
func TestARetryAfterIsKept(t *testing.T) {
	for _, seconds := range []int{1, 2, 3, 6, 29, 30, 33, 61, 180, 599, 3600} {
		for count, lateness := range map[int]string{1: "0s..2.1s", 40: "0s..5s"} {
			name := fmt.Sprintf("%d messages for %d s", count, seconds)
			world.RunCase(t, name, world.Options{}, func(t *testing.T, w *world.World) {
				ids := world.IDs("order", count)
				for _, id := range ids {
					w.Script(id, story.RetryAfter(http.StatusTooManyRequests, fmt.Sprint(seconds)), world.Reply{})
				}
				requested := time.Duration(seconds) * time.Second

				w.Start("first")
				w.Publish(ids...)
				time.Sleep(requested + 10*time.Second)

				for _, id := range ids {
					requests := w.Requests(id)
					if len(requests) != 2 {
						t.Fatalf("%s was sent %d times, want 2", id, len(requests))
					}
					w.WantDuration("the lateness of "+id, requests[1].At.Sub(requests[0].At)-requested, lateness)
				}
			})
		}
	}
}

func TestOnlyARequestedWaitIsNoProblem(t *testing.T) {
	const notice = "no message succeeded in the last minute"

	for name, c := range map[string]struct {
		reply     world.Reply
		isProblem bool
	}{
		"429 with Retry-After": {story.RetryAfter(http.StatusTooManyRequests, "200"), false},
		"429 alone":            {world.Reply{Status: http.StatusTooManyRequests}, true},
		"503 with Retry-After": {story.RetryAfter(http.StatusServiceUnavailable, "200"), true},
		"500":                  {world.Reply{Status: http.StatusInternalServerError}, true},
	} {
		t.Run(name, func(t *testing.T) {
			story.RunUnbraked(t, []string{world.Fails500}, func(w *world.World, r *world.Replica) {
				w.Script("a", c.reply)
				w.Publish("a")

				// By the second moment, the message has returned from its first wait queue before it is due.
				for _, moment := range []time.Duration{10 * time.Second, 130 * time.Second} {
					w.Until(moment)
					shown := strings.Contains(strings.ToLower(r.Admin("GET /queues/orders/messages").Body), notice)
					w.Want(fmt.Sprintf("%s is a problem at %v", name, moment), shown, c.isProblem)
				}
			})
		})
	}
}
