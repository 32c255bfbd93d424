//go:build e2e

package consumers

import (
	"bytes"
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/testkit"
)

// countingLogins counts the connections that a replica opens for counting, if it has these settings.
type countingLogins struct {
	settings fixture.Env
	began    time.Time
	total    atomic.Int32
}

func watchCountingLogins(d *fixture.Deployment) *countingLogins {
	logins := &countingLogins{began: time.Now()}
	logins.settings = d.Relayed(func(to net.Conn, toBroker bool, data []byte) {
		if toBroker && bytes.Contains(data, []byte("rabbitonce status")) {
			logins.total.Add(1)
		}
		to.Write(data) //nolint:errcheck // the relay's next read fails too
	})
	return logins
}

// wantAsInTheManual allows one connection every 30 seconds, and one each for the start, a first retry and a first dead letter.
func (l *countingLogins) wantAsInTheManual(t *testing.T) {
	opened := int(l.total.Load())
	elapsed := time.Since(l.began)
	allowed := int(elapsed/(30*time.Second)) + 3

	t.Logf("%d connections for counting in %s", opened, elapsed.Round(time.Second))
	if opened == 0 || opened > allowed {
		t.Errorf("want 1 to %d", allowed)
	}
}

func TestDeadLettersUnderALengthLimitShareAConnection(t *testing.T) {
	d := deploy(t, "quorum", allActive)
	d.SetPolicy(d.Dead, map[string]any{"max-length": 1000})
	d.Service.Behave(fixture.Always(testkit.Action{Status: http.StatusUnprocessableEntity}))

	logins := watchCountingLogins(d)
	r := startConsuming(d, logins.settings, d.WithPolicies(), d.WithoutBrake("every message is to be rejected"))
	r.WaitLog("the broker can delete messages of this queue")

	d.Publish(fixture.IDs("bad", 200)...)
	r.WaitSettled("dead_letter", 200)
	logins.wantAsInTheManual(t)
}

func TestRegularCountsShareOneConnectionEvery30Seconds(t *testing.T) {
	d := deploy(t, "quorum", allActive)
	d.AnswerByID(map[string]int{"order-5": 500, "order-45": 500, "order-70": 422, "order-130": 500})

	logins := watchCountingLogins(d)
	r := startConsuming(d, logins.settings, fixture.Retry500)
	for _, id := range fixture.IDs("order", 240) {
		d.Publish(id)
		time.Sleep(time.Second)
	}

	r.WaitMetric(fmt.Sprintf("rabbitonce_dead_letters_waiting{queue=%q}", d.Queue), 1)
	logins.wantAsInTheManual(t)
}

// Its twin in virtual time also waits for the warning that must not come.
func TestAReplacedConsumerIsNoOtherConsumer(t *testing.T) {
	d := deploy(t, "quorum", allActive)
	d.Service.Behave(fixture.ForPrefix("slow", testkit.Action{Hang: true}))
	d.Publish("slow", "a", "b")
	d.WaitDepth(d.Queue, 3)

	r := startConsuming(d, fixture.Env{"FORWARD_TIMEOUT": "10m"})
	d.WaitConsumers(d.Queue, 2)

	d.UntilEvery(time.Second, "the replica's row explains both consumers", func() (bool, error) {
		listing := d.RunCommand(nil, "replicas")
		return strings.Contains(listing.Out, "consuming") && !strings.Contains(listing.Out+listing.Notes, "other consumer(s)"), nil
	})

	d.WaitConsumers(d.Queue, 2)
	r.MustKill()
}
