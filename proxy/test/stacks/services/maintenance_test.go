//go:build stacks

package services

import (
	"fmt"
	"strings"
	"testing"

	"rabbitonce/proxy/test/kit/must"
)

// maintenanceRules make nginx answer every request with maintenance.html and the status 200, while that file exists.
const maintenanceRules = `error_page 503 =200 /maintenance.html;
    location = /maintenance.html {}
    location ~ \.php$ {
        if (-f /srv/shop/maintenance.html) { return 503; }`

// TestServersWithAMaintenancePage has only the four required settings, and a key prefix that keeps tests apart.
func TestServersWithAMaintenancePage(t *testing.T) {
	t.Parallel()
	t.Run("nginx-fpm/maintenance-loses-nothing-by-default", func(t *testing.T) {
		const (
			backlog  = 200
			mostDead = 30 // the brake comes on after 20, and then tries one message after each pause
		)

		h := newHost(t)
		runNginxSite(h, strings.Replace(debianSite, `location ~ \.php$ {`, maintenanceRules, 1))
		s := newServerTest(t, h, env{
			"FORWARD_URL":   h.url + "/hook.php",
			"RETRY_BACKOFF": "", "FORWARD_CONCURRENCY": "", "LOG_LEVEL": "", "SHUTDOWN_GRACE": "",
		})
		s.publish(s.batch("before", 1, nil)...)
		s.finished(1)

		endMaintenance := addingPage("maintenance.html")(h)
		s.publish(s.batch("backlog", backlog, nil)...)
		s.awaitMetric(`rabbitonce_notice{name="brake",queue=%q,severity="slowed"}`, 1)
		must.Equal(s, "messages that count as done", 1, int(s.metric(doneDeliveries)))

		endMaintenance()
		dead := s.awaitSettled()
		letters := s.letters(dead)
		s.emptied()

		t.Logf("%d dead letters of %d messages", dead, backlog)
		must.Equal(s, "the brake limits the dead letters", true, dead > 0 && dead <= mostDead)

		stories, err := h.journal.stories()
		s.Must(err)
		for id := range s.published {
			must.Equal(s, "executions and dead letters of "+id, 1, len(stories[id].works)+len(letters[id]))
			for _, letter := range letters[id] {
				must.Contain(s, fmt.Sprint(letter.Headers), "unknown-outcome", "the answer is a web page", "Please come back later")
			}
		}
	})
}
