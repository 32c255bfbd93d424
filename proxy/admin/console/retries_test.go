package console_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/world"
)

func TestTheFirstPageCountsRetriesAndBringsThemForward(t *testing.T) {
	options := world.Options{Environ: []string{"RETRY_BACKOFF=10m", world.Fails500}}

	world.Run(t, options, func(t *testing.T, w *world.World) {
		v := visit(t, w)
		if page := v.open("/"); strings.Contains(page.text, "Retry now") {
			t.Errorf("without retries, the page offers to retry:\n%s", page.text)
		}

		w.Start("replica")
		w.Script("failed", world.Reply{Status: http.StatusInternalServerError}, world.Reply{})
		w.Script("task", world.Reply{Status: http.StatusTooManyRequests, Header: http.Header{"Retry-After": {"3600"}}})
		w.Publish("failed", "task")
		time.Sleep(10 * time.Second)

		page := v.open("/").wants(http.StatusOK, "Waiting retries", "2 messages in wait queues", "Retry now")
		target := page.find(`method="post" action="([^"]+)"`)

		v.settle(v.post(target, "queue", page.field("queue"))).wants(http.StatusOK,
			"orders: 1 message brought forward", "the service has deferred them and may have named the time: 1")
		time.Sleep(time.Second)
		w.WantRequests("failed #1 500", "failed #2 200", "task #1 429")

		v.DropStore()
		v.open("/").wants(http.StatusOK, "1 message in wait queues", "<code>rabbitonce retry-now orders</code>")
		v.post(target, "queue", world.Queue).wants(http.StatusBadRequest, "rabbitonce retry-now orders")
	})
}
