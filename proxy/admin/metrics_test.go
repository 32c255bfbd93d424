package admin

import (
	"fmt"
	"net/http"
	"runtime"
	"strings"
	"testing"

	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/processtest"
)

// The test is not parallel, because it counts the garbage collections of the whole process.
func TestOnlyALargeScrapeIsFollowedByACollection(t *testing.T) {
	for queues, want := range map[int]uint32{1: 0, 49: 0, 50: 1} {
		names := make([]string, queues)
		for i := range names {
			names[i] = fmt.Sprint("queue-", i)
		}
		h := healthRoutes(processtest.New(t, "QUEUES="+strings.Join(names, ",")))

		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		page := processtest.Ask(h, http.MethodGet, "/metrics", "").Body.String()
		runtime.ReadMemStats(&after)

		must.Contain(t, page, `queue="`+names[queues-1]+`"`)
		if got := after.NumForcedGC - before.NumForcedGC; got != want {
			t.Errorf("a scrape of %d queues forced %d collections, want %d", queues, got, want)
		}
	}
}
