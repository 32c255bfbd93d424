package admin

import (
	"net/http"
	"runtime"

	"github.com/prometheus/client_golang/prometheus/promhttp"

	"rabbitonce/proxy/process"
)

// manyQueues is the number of queues from which a scrape needs megabytes of memory. Each queue adds about 50 KB.
const manyQueues = 50

// metricsHandler returns the handler of /metrics.
//
// A scrape holds a copy of all series. A garbage collection that falls into it counts that copy as live, and lets the
// heap grow by twice its size. So another collection follows a large scrape, and sets the heap's size by what stays.
func metricsHandler(p *process.Process) http.Handler {
	scrape := promhttp.HandlerFor(p.Registry, promhttp.HandlerOpts{})
	if len(p.Cfg.Queues) < manyQueues {
		return scrape
	}

	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		scrape.ServeHTTP(w, r)
		runtime.GC()
	})
}
