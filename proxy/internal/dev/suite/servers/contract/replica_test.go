//go:build e2e

package contract

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"time"

	"rabbitonce/proxy/internal/dev/kit/fixture"
	"rabbitonce/proxy/internal/dev/kit/testkit"

	"github.com/google/go-cmp/cmp"
)

// start runs the program and waits for nothing. It is stopped with SIGTERM at the end of the test.
func (b *queueTest) start(settings env) {
	b.Helper()
	all := b.settings.with(settings)
	replica := b.Launch(b.Binary, fixture.Env(all))
	b.Replica = replica
	b.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute) // the test's own has ended
		defer cancel()
		b.Ctx = ctx
		b.stop()
		wantNoPassword(b.T, replica.Logs.Text())
		for _, line := range replica.Logs.Lines() {
			if isText := all["LOG_FORMAT"] == "text"; (line.Fields == nil) != isText || strings.HasPrefix(line.Text, "time=") != isText {
				b.Errorf("a log line in the wrong format: %s", line.Text)
			}
		}
	})
}

// stop ends the replica with SIGTERM, if one runs.
func (b *queueTest) stop() {
	b.Helper()
	if b.Replica == nil {
		return
	}
	wantNoPassword(b.T, b.get("/status")+b.get("/metrics"))
	b.Must(b.Term())
	b.wantExit()
}

func (b *queueTest) wantExit() {
	b.Helper()
	b.Exits(0)
	b.Replica = nil
}

// get returns a page of the health listener, which has to answer 200.
func (b *queueTest) get(path string) (page string) {
	b.Helper()
	b.Must(b.WaitFor(b.Ctx, path, func(code int, body []byte) bool {
		if page = string(body); code != http.StatusOK {
			b.Errorf("%s answers %d: %s", path, code, body)
		}
		return true
	}))
	return page
}

func (b *queueTest) status() (s fixture.Status) {
	b.Helper()
	b.Must(json.Unmarshal([]byte(b.get("/status")), &s))
	return s
}

func (b *queueTest) waitState(state string) {
	b.Helper()
	b.WaitStatus(state, func(s fixture.Status) bool { return s.State == state })
}

// waitMissing waits until /status names a problem with all these words. The log has to warn of it, and no probe may fail for it.
func (b *queueTest) waitMissing(words ...string) fixture.Status {
	b.Helper()
	s := b.WaitStatus("missing "+strings.Join(words, ", "), func(s fixture.Status) bool {
		return lineWith(strings.Join(s.Missing, "\n"), append([]string{""}, words...)) != ""
	})
	if s.State != "waiting" {
		b.Errorf("state %q, want waiting", s.State)
	}
	b.waitWarning(words...)
	for _, probe := range []string{"/livez", "/readyz", "/startupz"} {
		b.get(probe)
	}
	return s
}

// waitWarning waits for a warning with all these words in its message, part and error.
func (b *queueTest) waitWarning(words ...string) {
	b.Helper()
	b.WaitLine(func(l testkit.LogLine) bool {
		return l.Fields["level"] == "WARN" && containsAll(fmt.Sprintln(l.Message(), l.Fields["part"], l.Fields["error"]), words)
	})
}

// admin is the setting that leads a command to the replica.
func (b *queueTest) admin() env {
	b.Helper()
	line := b.WaitLine(func(l testkit.LogLine) bool { return l.Message() == "started" })
	return env{"ADMIN_ADDR": fmt.Sprint(line.Fields["admin"])}
}

var labelBesideQueue = regexp.MustCompile(`(?:outcome|why)="([^"]*)"`)

// metric returns the samples of a metric that are not 0, by their label outcome or why, or else under "".
func (b *queueTest) metric(name string) map[string]float64 {
	b.Helper()
	values := map[string]float64{}
	for line := range strings.Lines(b.get("/metrics")) {
		if !strings.HasPrefix(line, name+"{") && !strings.HasPrefix(line, name+" ") || strings.HasSuffix(line, " 0\n") {
			continue
		}
		label := ""
		if m := labelBesideQueue.FindStringSubmatch(line); m != nil {
			label = m[1]
		}
		value, err := strconv.ParseFloat(strings.TrimSpace(line[strings.LastIndex(line, " "):]), 64)
		b.Must(err)
		values[label] += value
	}
	return values
}

func (b *queueTest) waitMetric(name, label string, least float64) {
	b.Helper()
	b.Eventually(name+" "+label, func() error {
		if got := b.metric(name); got[label] < least {
			return fmt.Errorf("%v, want %v", got, least)
		}
		return nil
	})
}

// waitOutcomes waits for these outcomes of deliveries, and wants no other.
func (b *queueTest) waitOutcomes(want map[string]float64) {
	b.Helper()
	for outcome, n := range want {
		b.waitMetric("rabbitonce_deliveries_total", outcome, n)
	}
	if diff := cmp.Diff(want, b.metric("rabbitonce_deliveries_total")); diff != "" {
		b.Fatalf("outcomes of deliveries (-want +got):\n%s", diff)
	}
}
