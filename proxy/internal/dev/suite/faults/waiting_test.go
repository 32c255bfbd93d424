//go:build faults

package faults

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"rabbitonce/proxy/internal/dev/kit/fixture"
	"rabbitonce/proxy/internal/dev/kit/testkit"
)

// maxGoodWait leaves room for an overloaded machine: the simulation has the exact bounds. A brake that makes good
// messages take turns with 30 bad ones needs over an hour.
const maxGoodWait = time.Minute

// TestGoodMessagesDoNotWait keeps a quiet queue's brake on with poison messages, under default settings, while the
// replicas come and go. Broker, store and service are healthy.
func TestGoodMessagesDoNotWait(t *testing.T) {
	d := fixture.Deploy(t, shared, fixture.ForPrefix("poison", testkit.Action{Status: http.StatusInternalServerError}))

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
		published := time.Now()
		d.Publish(good...)
		d.Answered(good...)

		waited := time.Since(published)
		t.Logf("after %s, good messages waited %v", event.name, waited.Round(time.Millisecond))
		if waited > maxGoodWait {
			t.Errorf("after %s, good messages waited longer than %v", event.name, maxGoodWait)
		}
	}

	d.NoDeadLetters()
}
