package world

import (
	"net/http"
	"testing"
	"time"

	"go.uber.org/goleak"

	"rabbitonce/dedup"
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
			Run(t, Options{Environ: []string{"ORDERING=queue"}}, func(t *testing.T, w *World) {
				w.Script("retried", Reply{Status: 500}, Reply{})
				w.Script("rejected", Reply{Status: 400})
				r := w.Start("first")
				time.Sleep(time.Minute)
				set(w, r, true)
				time.Sleep(time.Second)
				w.Publish("retried", "rejected")
				time.Sleep(time.Minute)
				w.WantRequests()
				set(w, r, false)
				time.Sleep(2 * time.Minute)
				w.WantRequests("retried #1 500", "retried #2 200 +800ms..1s", "rejected #1 400")
				w.WantDeadLetters("rejected rejected")
				w.WantSettled()
				w.WantRecord("retried", dedup.StateDone)
				w.WantLogged(1, "", "level=WARN", "id=rejected")
				r.WantState("consuming")
				r.WantMetric(`rabbitonce_dead_letters_total{reason="rejected"}`, 1)
				r.WantAdmin("GET /queues/orders/messages/retried", http.StatusOK, `"done"`)
				if report, err := w.Redrive(redrive.Options{DryRun: true}); err != nil || report.LookedAt != 1 {
					t.Errorf("listing: %+v, %v", report, err)
				}
			})
		})
	}
}
