package admin

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"

	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/process"
)

// healthAPI has the handlers of HEALTH_ADDR.
type healthAPI struct {
	process *process.Process
}

// ready serves /readyz. If the process is not ready, it responds with 503 and one reason per line.
func (h healthAPI) ready(w http.ResponseWriter, r *http.Request) {
	if reasons := h.process.NotReady(); len(reasons) > 0 {
		http.Error(w, strings.Join(reasons, "\n"), http.StatusServiceUnavailable)
		return
	}
	respondOK(w, r)
}

// status serves /status.
func (h healthAPI) status(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "application/json")

	encoder := json.NewEncoder(answer.EscapingWriter{To: w})
	encoder.SetIndent("", "  ")
	_ = encoder.Encode(h.process.Status())
}

// drain serves GET /drain for the service's preStop hook. It responds once the queues are drained.
func (h healthAPI) drain(w http.ResponseWriter, r *http.Request) {
	clearDeadlines(w)

	if err := h.process.PreStop(r.Context()); err != nil {
		http.Error(w, err.Error(), http.StatusConflict)
		return
	}
	_, _ = w.Write([]byte("drained\n"))
}

func respondOK(w http.ResponseWriter, _ *http.Request) {
	_, _ = fmt.Fprintln(w, "ok")
}

// healthNotFound responds with 404, and points a publish request to the right listener.
func healthNotFound(w http.ResponseWriter, r *http.Request) {
	if strings.HasPrefix(r.URL.Path, "/publish") {
		http.Error(w, "this is HEALTH_ADDR: "+whereToPublish, http.StatusNotFound)
		return
	}
	http.NotFound(w, r)
}
