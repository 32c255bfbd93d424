//go:build faults

package faults

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"rabbitonce/proxy/test/faults/check"
	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/testkit"
)

// maxGoodWait does not count the measured lag. The simulation has the exact bounds. A brake that makes good
// messages take turns with 30 bad ones needs over an hour.
const maxGoodWait = time.Minute

// TestGoodMessagesDoNotWait keeps a quiet queue's brake on with poison messages, with the default brake, while the
// replicas come and go. Broker, store and service are healthy.
func TestGoodMessagesDoNotWait(t *testing.T) {
	d := fixture.Deploy(t, shared, fixture.ForPrefix("poison", testkit.Action{Status: http.StatusInternalServerError}))
	d.Defaults = fixture.RetryPolicy // by default, a poison message would be a dead letter after one request

	var r *fixture.Replica
	for i, event := range []struct {
		name   string
		happen func()
	}{
		{"a start", func() { r = d.Start() }},
		{"a success", func() {}},
		{"a deploy", func() {
			r.Terminate()
			r = d.Start()
		}},
		{"a crash", func() {
			r.MustKill()
			r = d.Start()
		}},
		{"a second replica", func() {
			r = d.Start()
			r.WaitMetric(`rabbitonce_session_up{queue="{queue}"}`, 1)
		}},
	} {
		event.happen()
		d.Publish(fixture.IDs(fmt.Sprint("poison", i), 30)...)
		r.WaitMetric(`rabbitonce_queue_paused{queue="{queue}",why="brake"}`, 1)

		good := fixture.IDs(fmt.Sprint("order", i), 3)
		waited, lag := timeWithLag(func() {
			d.Publish(good...)
			d.Answered(good...)
		})

		t.Logf("after %s, good messages waited %v, with a lag of %v", event.name, waited.Round(time.Millisecond), lag.Round(time.Millisecond))
		if waited-lag > maxGoodWait {
			t.Errorf("after %s, good messages waited longer than %v", event.name, maxGoodWait)
		}
	}

	d.NoDeadLetters()
}

// timeWithLag returns how long a function took, and for how much of that time the test's own timers were late.
func timeWithLag(run func()) (took, lag time.Duration) {
	meter := startLagMeter(func() check.Lag { return check.Lag{Part: check.PartService} })
	defer meter.stop()

	began := time.Now()
	run()
	took = time.Since(began)

	_, lag = serviceLag(&check.History{Lags: meter.stop()})
	return took, lag
}
