//go:build stacks

package services

import (
	"os"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
)

// cgiScript runs the Python service in a new process for each request.
const cgiScript = `#!/usr/bin/python3 -B
import wsgiref.handlers
import service
wsgiref.handlers.CGIHandler().run(service.app)
`

// requiredOnly undoes the settings of newServerTest that a user need not make.
var requiredOnly = env{"RETRY_BACKOFF": "", "FORWARD_CONCURRENCY": "", "SHUTDOWN_GRACE": ""}

// TestServersThatAnswer500ForADeadWorker: with CGI, as with mod_wsgi and mod_fcgid, Apache answers with its own page for 500.
// That is no word of the handler, which may have saved.
func TestServersThatAnswer500ForADeadWorker(t *testing.T) {
	t.Parallel()

	t.Run("apache-cgi/killed", func(t *testing.T) {
		h := newHost(t)
		startApacheCGI(h)
		s := newServerTest(t, h, requiredOnly)

		s.wantVictimsDead(kind{front: "500"})
	})

	t.Run("apache-cgi/listed-exception-is-retried", func(t *testing.T) {
		h := newHost(t)
		startApacheCGI(h)
		h.writePages()
		s := newServerTest(t, h, requiredOnly, env(fixture.Retry500))

		failing := s.batch("exception", 1, amqp.Table{"steps": "read, throw, save, answer 204 empty"})[0]
		s.publish(failing)
		s.finished(1)
		s.emptied()

		story := s.story(failing.id)
		must.Equal(t, "requests", 2, len(story.requests))
		must.Equal(t, "executions", 1, len(story.works))
	})
}

func startApacheCGI(h *host) {
	h.copy("service.py")

	// Apache's workers never run as root.
	must.Succeed(h.t, os.Chmod(h.write("service.cgi", cgiScript), 0o755))
	must.Succeed(h.t, os.Chmod(h.dir, 0o755))
	must.Succeed(h.t, os.Chmod(h.journal.path, 0o666))

	h.run("apache", apachePath, h.addr, nil, "-f", h.configure("apache-cgi.conf"), "-DFOREGROUND")
}
