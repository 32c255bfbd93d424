//go:build faults

package faults

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/testkit"
)

// TestBegunMessagesDoNotExpire lets requests fail while the broker can take no copy. Half of their messages have
// expired by the time it can. The others come again, beside their copies.
func TestBegunMessagesDoNotExpire(t *testing.T) {
	test := fixture.New(t)
	broker, err := testkit.StartBroker(test.Ctx, testkit.BrokerOptions{})
	test.Must(err)
	test.CloseAtEnd(broker)
	servers := testkit.Servers{Broker: broker, Redis: test.StartRedis(testkit.RedisOptions{}), Binary: shared.Binary}

	t.Run("the broker restarts", func(t *testing.T) {
		work := beginExpiringWork(t, servers)
		work.Must(broker.Stop(work.Ctx))
		work.failRequests()

		work.Must(broker.Start(work.Ctx))
		work.Redial()
		work.wantAllDone()
	})

	t.Run("a shutdown in an alarm", func(t *testing.T) {
		work := beginExpiringWork(t, servers)
		work.setWatermark("0.0000001")
		work.awaitAlarm()
		work.Must(work.replica.Term())
		work.failRequests()

		work.setWatermark("0.6")
		work.replica.Exits(0)
		work.start()
		work.wantAllDone()
	})
}

// expiringWork is a replica with requests in flight for messages that have an expiration.
type expiringWork struct {
	*fixture.Deployment

	replica *fixture.Replica
	ids     []string
	answer  chan struct{}
	expired time.Time // of the short-lived messages
}

func beginExpiringWork(t *testing.T, servers testkit.Servers) *expiringWork {
	t.Helper()

	answer := make(chan struct{})
	failsFirst := fixture.First(testkit.Action{Wait: answer, Status: http.StatusInternalServerError})
	w := &expiringWork{Deployment: fixture.Deploy(t, servers, failsFirst), answer: answer}
	w.start()

	short, long := fixture.IDs("short", 6), fixture.IDs("long", 6)
	w.ids = slices.Concat(short, long)
	w.begin(long, "3600000")
	w.begin(short, "3000")
	w.expired = time.Now().Add(3 * time.Second)
	return w
}

func (w *expiringWork) start() {
	w.replica = w.Start(fixture.Retry500, fixture.Env{
		"FORWARD_CONCURRENCY": "16", "FORWARD_TIMEOUT": "2m", "SHUTDOWN_GRACE": "3m", "RETRY_HOLD": "1s",
		"FORWARD_BRAKE_AFTER": "0", // all requests are in flight before any succeeds
	})
	w.replica.WaitConsuming()
}

func (w *expiringWork) begin(ids []string, expiration string) {
	for _, id := range ids {
		m := fixture.Message(id)
		m.Expiration = expiration
		w.Must(w.Client.PublishTo(w.Ctx, w.Queue, m))
		w.Begun(id, 1)
	}
}

func (w *expiringWork) setWatermark(fraction string) {
	_, err := w.Broker.Ctl(w.Ctx, "set_vm_memory_high_watermark", fraction)
	w.Must(err)
}

func (w *expiringWork) awaitAlarm() {
	w.UntilEvery(fixture.SlowPoll, "the alarm", func() (bool, error) {
		alarms, err := w.Broker.Ctl(w.Ctx, "eval", "rabbit_alarm:get_alarms().")
		return strings.Contains(alarms, "memory"), err
	})
}

// failRequests answers the requests after the short expiration, and returns when the replica keeps all copies.
func (w *expiringWork) failRequests() {
	w.Outage(time.Until(w.expired))
	close(w.answer)
	w.replica.WaitMetric(`rabbitonce_kept_copies{queue="{queue}"}`, float64(len(w.ids)))
}

func (w *expiringWork) wantAllDone() {
	w.Answered(w.ids...)
	w.Emptied()

	for _, id := range w.ids {
		w.Posts(id, 2)
	}
	w.NoDeadLetters()
}
