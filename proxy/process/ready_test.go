package process

import (
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"rabbitonce/proxy/config"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/internal/kit/configtest"
)

func TestReady(t *testing.T) {
	for name, c := range map[string]struct {
		requires string
		down     string
		want     string // a part of the answer; "" is ready
	}{
		"nothing is required":   {"none", "broker store service", ""},
		"the store is up":       {"store", "broker service", ""},
		"the store is down":     {"store", "store", "store: it is down"},
		"the broker is down":    {"store,broker", "broker service", "consumer of queue orders: it is down"},
		"the service is down":   {"service", "broker service", "service of queue orders: it is down"},
		"all are, and all down": {"service, broker,store", "broker service store", "service of queue orders"},
	} {
		t.Run(name, func(t *testing.T) {
			p, err := New(configtest.Load(t, configtest.Env("READY_REQUIRES="+c.requires)), slog.New(slog.DiscardHandler))
			if err != nil {
				t.Fatal(err)
			}
			for name, part := range map[string]*flow.Dependency{"broker": p.Queues[0].Dependencies().Consumer, "store": p.StoreGate.Dependency, "service": p.Queues[0].ServiceGate().Dependency} {
				part.Up()
				if strings.Contains(c.down, name) {
					part.Down(errors.New("it is down"))
				}
			}
			w := httptest.NewRecorder()
			p.ServeReady(w, httptest.NewRequest(http.MethodGet, "/readyz", nil))
			if (w.Code == http.StatusOK) != (c.want == "") || !strings.Contains(w.Body.String(), c.want) {
				t.Errorf("%d: %s", w.Code, w.Body)
			}
			p.draining.Store(true)
			w = httptest.NewRecorder()
			if p.ServeReady(w, httptest.NewRequest(http.MethodGet, "/readyz", nil)); w.Code != http.StatusServiceUnavailable || !strings.Contains(w.Body.String(), "draining") {
				t.Errorf("draining: %d: %s", w.Code, w.Body)
			}
		})
	}
	if _, err := config.Load(configtest.Env("READY_REQUIRES=redis"), ""); err == nil || !strings.Contains(err.Error(), `READY_REQUIRES: "redis" is not one of broker, store, service; or none alone`) {
		t.Errorf("error %v", err)
	}
}
