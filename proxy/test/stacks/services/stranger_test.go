//go:build stacks

package services

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

const webPage = "<!DOCTYPE html><html><h1>Please come back later</h1></html>"

// stranger is something other than the handler that answers 200.
type stranger struct {
	name   string
	start  func(*testing.T, ...env) *serverTest
	appear func(*host) (leave func())
}

func strangers() map[string][]stranger {
	nginxMaintenance := nginxFPMRecipe.with(edit{
		"location / {",
		"error_page 502 =200 /page.html;\nlocation = /page.html {}\nlocation / {",
	})
	nginxFallback := nginxFPMRecipe.with(edit{"location / {", "location / {\ntry_files $uri /index.php;"})

	apacheMaintenance := apacheFPMRecipe.with(edit{
		"</VirtualHost>",
		"RewriteEngine On\nRewriteCond /srv/shop/maintenance.html -f\nRewriteRule ^ /maintenance.html [L]\n</VirtualHost>",
	})
	apacheFallback := apacheFPMRecipe.with(
		edit{"Require local", "Require local\nFallbackResource /page.html"},
		edit{"SetHandler", "<If \"-f %{REQUEST_FILENAME}\">\nSetHandler"},
		edit{"</FilesMatch>", "</If>\n</FilesMatch>"},
	)

	login := addingPage("login.html")
	noRoutes := hiding("health.php", "orders.php")
	return map[string][]stranger{
		"nginx-fpm": {
			{"login", nginxFPMRecipe.start, login},
			{"maintenance", nginxMaintenance.start, hiding("fpm.sock")},
			{"fallback", nginxFallback.start, noRoutes},
		},
		"apache-fpm": {
			{"login", apacheFPMRecipe.start, login},
			{"maintenance", apacheMaintenance.start, addingPage("maintenance.html")},
			{"fallback", apacheFallback.start, noRoutes},
		},
		"fastcgi": {
			{"login", startShopOverFastCGI, login},
			{"maintenance", startShopOverFastCGI, addingPage("down.html")},
			{"fallback", startShopOverFastCGI, noRoutes},
		},
	}
}

// TestServersWhileAStrangerAnswers runs all cases at once, whatever -parallel says, because each waits for more than a minute.
func TestServersWhileAStrangerAnswers(t *testing.T) {
	t.Parallel()
	var running sync.WaitGroup
	for server, all := range strangers() {
		for _, c := range all {
			name := server + "/stranger-" + c.name
			running.Go(func() { t.Run(name+"-holds-the-queue", c.testHoldsTheQueue) })
			running.Go(func() { t.Run(name+"-loses-nothing-without-health-path", c.testLosesNothing) })
		}
	}
	running.Wait()
}

// defaults undoes the settings by which newServerTest shortens a test.
var defaults = env{"RETRY_BACKOFF": "", "FORWARD_CONCURRENCY": "", "LOG_LEVEL": ""}

func (c stranger) testHoldsTheQueue(t *testing.T) {
	s := c.start(t, retryPolicy, defaults)

	c.interruptOrders(s, pausedForService)

	s.finished(len(s.published))
	s.doneOnce(slices.Collect(maps.Values(s.published)))
}

func (c stranger) testLosesNothing(t *testing.T) {
	s := c.start(t, retryPolicy, defaults, noHealthPath)

	c.interruptOrders(s, unknownOutcomes)

	found := s.harm()
	t.Logf("%d dead letters", found.Dead)
	must.Equal(t, "lost", 0, found.Lost)
	must.Equal(t, "unflagged repeats", 0, found.Unflagged)
}

// interruptOrders has the stranger answer for a minute amid 300 orders. The metric shows that the replica has noticed. How soon
// work resumes is only logged; the tests in virtual time assert it.
func (c stranger) interruptOrders(s *serverTest, metric string) {
	s.host.write("page.html", webPage)
	s.publish(s.batch("early", 150, amqp.Table{"sleep": "20"})...)
	s.finished(100)

	leave := c.appear(s.host)
	end := time.Now().Add(time.Minute) // a slow publish must not stretch the page into the brake's next pause, of two minutes
	s.publish(s.batch("late", 150, nil)...)
	testkit.Sleep(s.Ctx, time.Until(end))
	s.awaitMetric(metric, 1)

	done := int(s.metric(doneDeliveries))
	must.Equal(s, "no late order counts as done", true, done <= 150)

	leave()
	left := time.Now()
	s.finished(done + 1)
	s.Logf("%v unknown outcomes; the first success came %v after the page's end",
		s.metric(unknownOutcomes), time.Since(left).Round(10*time.Millisecond))
}

func startShopOverFastCGI(t *testing.T, overrides ...env) *serverTest {
	t.Helper()
	h := newHost(t)
	runShop(h)

	settings := env{
		"FORWARD_URL":           "fastcgi+unix:" + h.dir + "/fpm.sock:" + h.dir + "/index.php/orders",
		"FORWARD_STATUS_DONE":   "204",
		"FORWARD_HEALTH_PATH":   "/health",
		"FORWARD_HEALTH_STATUS": "204",
	}
	for _, more := range overrides {
		maps.Copy(settings, more)
	}
	return newServerTest(t, h, settings)
}

func addingPage(name string) func(*host) func() {
	return func(h *host) func() {
		path := h.write(name, webPage)
		return func() { must.Succeed(h.t, os.Remove(path)) }
	}
}

// hiding takes files away, and brings them back in reverse order. Requests that have opened them finish.
func hiding(names ...string) func(*host) func() {
	return func(h *host) func() {
		rename := func(from, to string) {
			must.Succeed(h.t, os.Rename(filepath.Join(h.dir, from), filepath.Join(h.dir, to)))
		}

		for _, name := range names {
			rename(name, name+".hidden")
		}
		return func() {
			for _, name := range slices.Backward(names) {
				rename(name+".hidden", name)
			}
		}
	}
}
