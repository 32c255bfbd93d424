package world

import (
	"fmt"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/goleak"

	"rabbitonce/proxy/redrive"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// TestOutagesHoldMessagesBack is also the model of a scripted test.
func TestOutagesHoldMessagesBack(t *testing.T) {
	for name, set := range map[string]func(w *World, r *Replica, on bool){
		"pause":   func(_ *World, r *Replica, on bool) { r.SetPaused(on) },
		"service": func(w *World, _ *Replica, on bool) { w.SetDown(ServiceAddress, on) },
		"broker":  func(w *World, _ *Replica, on bool) { w.SetDown(BrokerAddress, on) },
		"store":   func(w *World, _ *Replica, on bool) { w.SetStoreDown(on) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				statuses := map[string][]int{"retried": {500, 200}, "rejected": {400}}
				w := New(t, Options{
					Environ: []string{"RABBITMQ_DECLARE=true", "ORDERING=queue"},
					Answer:  func(r Request) int { return statuses[r.ID][r.Earlier] },
				})
				r := w.Start("first")
				time.Sleep(time.Minute)
				set(w, r, true)
				time.Sleep(time.Second)
				w.Publish("retried")
				w.Publish("rejected")
				time.Sleep(time.Minute)
				if got := w.Requests(); len(got) > 0 {
					t.Errorf("requests during the outage: %v", got)
				}
				set(w, r, false)
				time.Sleep(2 * time.Minute)

				var got []string
				for _, r := range w.Requests() {
					got = append(got, fmt.Sprint(r.ID, " ", r.Status))
				}
				if diff := cmp.Diff([]string{"retried 500", "retried 200", "rejected 400"}, got); diff != "" {
					t.Errorf("requests (-want +got):\n%s", diff)
				}
				if report, err := w.Redrive(redrive.Options{DryRun: true}); err != nil || report.LookedAt != 1 {
					t.Errorf("listing: %+v, %v", report, err)
				}
				if !slices.ContainsFunc(w.Logs(), func(l Line) bool { return l.Level == "WARN" && l.Fields["id"] == "rejected" }) {
					t.Errorf("the dead letter is not in the log: %v", w.Logs())
				}
			})
		})
	}
}

func TestTheManagementAPIIsOnTheNetwork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := New(t, Options{})
		client := http.Client{Transport: &http.Transport{DialContext: w.configOf("client").Queues[0].Forward.Dial, DisableKeepAlives: true}}
		const url = "http://guest:guest@" + ManagementAddress + "/api/policies/%2F"
		response, err := client.Get(url)
		if err != nil || response.Body.Close() != nil || response.StatusCode != http.StatusOK {
			t.Fatal(response, err)
		}
		w.Broker.Stop()
		if response, err := client.Get(url); err == nil {
			t.Error("a stopped broker answers", response.Body.Close())
		}
	})
}
