//go:build e2e

package e2e

import (
	"encoding/json"
	"fmt"
	"net/url"
	"os"
	"slices"
	"strings"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/internal/dev/kit/fixture"
	"rabbitonce/proxy/internal/dev/kit/must"
	"rabbitonce/proxy/internal/dev/kit/testkit"
)

// lost waits for an end of the consumer in the log, with these words in "ERROR why=REASON".
func (r *replica) lost(words ...string) {
	r.stand.Helper()
	r.WaitLine(func(l testkit.LogLine) bool {
		return endsConsumer(l, r.stand.Queue) && holdsAll(fmt.Sprintf("%v why=%v", l.Fields["error"], l.Fields["why"]), words)
	})
}

func endsConsumer(l testkit.LogLine, queue string) bool {
	return l.Message() == "waiting" && l.Fields["part"] == "consumer" && l.Fields["queue"] == queue
}

// without waits until the status says in these words why there is no consumer, and wants the metric to agree. The loss has to last.
func (r *replica) without(words ...string) {
	r.stand.Helper()
	r.WaitStatus("without a consumer: "+strings.Join(words, ", "), func(s fixture.Status) bool {
		return s.State == "waiting" && slices.ContainsFunc(s.Missing, func(m string) bool {
			return strings.HasPrefix(m, "consumer of queue "+r.stand.Queue) && holdsAll(m, words)
		})
	})
	r.stand.Until("session_up is 0", func() (bool, error) {
		samples, err := r.Metrics(r.stand.Ctx)
		return err == nil && samples[`rabbitonce_session_up{queue="`+r.stand.Queue+`"}`] == 0, err
	})
}

func holdsAll(text string, words []string) bool {
	return !slices.ContainsFunc(words, func(w string) bool { return !strings.Contains(text, w) })
}

// undisturbed wants that the queue's consumer never ended.
func (r *replica) undisturbed(queue string) {
	r.stand.Helper()
	for _, l := range r.Logs.Lines() {
		if endsConsumer(l, queue) {
			r.stand.Errorf("the consumer of queue %s ended: %s", queue, l.Text)
		}
	}
}

// keepsSecret wants none of the passwords in what the program wrote and serves, neither verbatim nor as a URL or JSON holds them.
func (r *replica) keepsSecret(passwords ...string) {
	r.stand.Helper()
	texts := map[string]string{"the log": r.Logs.Text()}
	for _, path := range []string{"/status", "/metrics", "/"} {
		r.stand.Must(r.WaitFor(r.stand.Ctx, path, func(_ int, body []byte) bool { texts[path] = string(body); return true }))
	}
	for where, text := range texts {
		for _, password := range passwords {
			quoted, err := json.Marshal(password)
			r.stand.Must(err)
			for _, form := range []string{password, strings.TrimPrefix(url.UserPassword("", password).String(), ":"), strings.Trim(string(quoted), `"`)} {
				if strings.Contains(text, form) {
					r.stand.Errorf("%s shows the password %q", where, password)
				}
			}
		}
	}
}

// ctl runs the broker's own tool, one at a time: each starts an Erlang machine.
func (s *stand) ctl(args ...string) string {
	s.Helper()
	out, err := s.Broker.Ctl(s.Ctx, args...)
	s.Must(err)
	return out
}

// channel opens a channel on a connection of its own, for what the test kit's client does not do. Both end with the test, or with the returned function.
func (s *stand) channel() (*amqp.Channel, func()) {
	s.Helper()
	connection, err := testkit.Connect(s.Broker.URL)
	s.Must(err)
	end := func() {
		if !connection.IsClosed() {
			s.Must(connection.Close())
		}
	}
	s.Cleanup(end)
	channel, err := connection.Channel()
	s.Must(err)
	return channel, end
}

// writeFile writes a file that NAME_FILE can point to. Its content changes at once, as in a mounted secret.
func writeFile(t *testing.T, path, content string) {
	t.Helper()
	fresh := path + ".new"
	must.Succeed(t, os.WriteFile(fresh, []byte(content), 0o600))
	must.Succeed(t, os.Rename(fresh, path))
}
