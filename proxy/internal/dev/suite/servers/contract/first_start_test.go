//go:build e2e

package contract

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"rabbitonce/proxy/internal/dev/kit/must"
	"rabbitonce/proxy/internal/dev/kit/testkit"
)

func TestLogNamesTheStatusPageAndTheFirstSuccess(t *testing.T) {
	b := withReplica(t, nil)
	logs := b.Logs
	b.publish(text("one", "body"), text("two", "body"))
	b.Must(b.Service.Journal.WaitAnswered(b.Ctx, 2))

	started, err := logs.Wait(b.Ctx, func(l testkit.LogLine) bool { return l.Message() == "started" })
	b.Must(err)
	page, err := http.Get(fmt.Sprint(started.Fields["status_page"]))
	b.Must(err)
	b.Must(page.Body.Close())
	must.Equal(t, "status of the page", http.StatusOK, page.StatusCode)

	b.stop()
	must.Equal(t, "lines about a success", 1, strings.Count(logs.Text(), "the first message succeeded"))
}
