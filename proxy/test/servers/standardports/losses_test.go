//go:build e2e && linux

package standardports

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

func TestARedriveKeepsWithinAPolicysLength(t *testing.T) {
	d := deploy(t, fixture.Always(testkit.Action{Delay: 400 * time.Millisecond}))
	d.SetPolicy(d.Queue, fixture.Object{"max-length": 50})
	ids := fixture.IDs("a", 200)
	d.PublishDeadLetters(ids...)
	d.Start().WaitConsuming()

	must.Equal(t, "exit code", 0, d.RunCommand(nil, "redrive", d.Queue).Code)
	d.Answered(ids...)
}

func TestRetryNowRefusesUnderAPolicysLength(t *testing.T) {
	d := deploy(t, fixture.Always(testkit.Action{Status: http.StatusInternalServerError}))
	ids := fixture.IDs("a", 150)
	d.Publish(ids...)

	// Without the brake, every message gets its first attempt, and then waits for longer than the test.
	settings := fixture.Retry500.With(fixture.Env{"FORWARD_BRAKE_AFTER": "0", "RETRY_BACKOFF": "1h"})
	d.Start(settings)
	d.PostsBegun(len(ids))
	d.Until("all retries wait", func() (bool, error) { // their queue may not exist yet
		ready, _, err := d.Client.Depth(d.Queue + ".wait.1h")
		return ready == len(ids), err
	})
	d.SetPolicy(d.Queue, fixture.Object{"max-length": 50})

	d.WantCommand(settings, 1, "max-length 50", "retry-now", d.Queue)
	d.WaitDepth(d.Queue+".wait.1h", len(ids))
}

func TestGoodMessagesBehindInvalidOnesOutliveAPolicysTTL(t *testing.T) {
	d := deploy(t, fixture.ForPrefix("bad", testkit.Action{Status: http.StatusUnprocessableEntity}))
	d.SetPolicy(d.Queue, fixture.Object{"message-ttl": 90_000}) // shorter than the brake would hold by itself
	bad, good := fixture.IDs("bad", 100), fixture.IDs("good", 50)
	d.Publish(slices.Concat(bad, good)...)

	d.Start()
	d.Answered(good...)
	d.WaitDepth(d.Dead, len(bad))
}

func TestLookingAtADelayQueueKeepsTheWayBack(t *testing.T) {
	t.Parallel()
	for name, settings := range map[string]fixture.Env{"found": nil, "not found": via(closedHost)} {
		t.Run(name, func(t *testing.T) {
			d := deploy(t, nil)
			const key = "order.placed"
			delay, failed, back := d.Queue+".delay", d.Queue+".failed", d.Queue+".back"

			d.Must(d.Client.DeclareQuorum(delay, nil))
			d.SetPolicy(delay, fixture.Object{"message-ttl": 3_600_000, "dead-letter-exchange": back})
			for exchange, queue := range map[string]string{failed: delay, back: d.Queue} {
				d.Must(d.Client.DeclareExchange(exchange, "direct"))
				d.Must(d.Client.Bind(queue, key, exchange))
			}

			ids := fixture.IDs("a", 20)
			for _, id := range ids {
				d.Must(d.Client.Publish(d.Ctx, testkit.Message{Exchange: failed, RoutingKey: key, Publishing: fixture.Message(id)}))
			}

			for range 5 {
				got := d.RunCommand(settings, "dead-letters", "list", d.Queue, "--from", delay)
				must.Equal(t, "exit code", 0, got.Code)
				must.Omit(t, got.Notes, "republished")
			}

			channel, _ := d.OpenChannel()
			d.WaitDepth(delay, len(ids))
			for range ids { // a reject takes the same route as an expiry
				delivery, _, err := channel.Get(delay, false)
				d.Must(err)
				d.Must(delivery.Reject(false))
			}
			d.WaitDepth(d.Queue, len(ids))
		})
	}
}
