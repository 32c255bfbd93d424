//go:build e2e

package e2e

import (
	"html"
	"io"
	"net/http"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/internal/dev/kit/fixture"
	"rabbitonce/proxy/internal/dev/kit/must"
	"rabbitonce/proxy/internal/dev/kit/testkit"
)

const badRunAnswer = `{"error":"customer <b>77</b> is unknown"}`

// startBadRun lets one message succeed, and then publishes 200 that the service rejects and ten good ones.
func startBadRun(t *testing.T) (r *replica, bad, good []string) {
	s := newStand(t, fixture.ForPrefix("bad", testkit.Action{Status: http.StatusUnprocessableEntity, Body: []byte(badRunAnswer)}))
	bad, good = fixture.IDs("bad", 200), fixture.IDs("good", 10)
	var all []amqp.Publishing
	for _, id := range slices.Concat([]string{"first"}, bad, good) {
		p := fixture.Message(id)
		if p.Body = []byte(`{"customer":1}`); slices.Contains(bad, id) {
			p.Body = []byte(`{"customer":77}`)
		}
		all = append(all, p)
	}
	r = s.start(env{"FORWARD_BRAKE_AFTER": "", "LOG_LEVEL": "info"})
	s.Must(s.Client.PublishTo(s.Ctx, s.Queue, all[0]))
	r.waitSettled("done", 1)
	s.Must(s.Client.PublishTo(s.Ctx, s.Queue, all[1:]...))
	return r, bad, good
}

// Catches: a brake that hides the service's response from the operator or shows it to everyone, blames a setting that has worked, or needs
// a restart to let bad messages pass.
func TestTheBrakeIsReleasedAsThePageSays(t *testing.T) {
	t.Parallel()
	r, bad, good := startBadRun(t)
	s := r.stand
	s.Until("20 messages have failed in a row", func() (bool, error) {
		var status struct {
			Queues []struct {
				Brake struct {
					InARow int `json:"in_a_row"`
				}
			}
		}
		err := r.Status(s.Ctx, &status)
		return err == nil && status.Queues[0].Brake.InARow >= 20, err
	})
	var markup string
	s.Until("the page shows the response", func() (bool, error) {
		markup = r.page("")
		return strings.Contains(html.UnescapeString(markup), badRunAnswer), nil
	})
	must.Omit(t, markup, "<b>77", "CSRF") // the response as markup, or blame for a setting that has worked
	_, status, err := r.Get(s.Ctx, "/status")
	s.Must(err)
	must.Omit(t, r.page("pod.example")+string(status)+r.Logs.Text(), "customer")
	r.wants(nil, 0, "or later; response: "+badRunAnswer, "inspect", s.Queue)

	text := html.UnescapeString(regexp.MustCompile(`<[^>]*>`).ReplaceAllString(markup, ""))
	command := regexp.MustCompile(`dead-lettered, (rabbitonce .*?) lets them pass`).FindStringSubmatch(text)
	if command == nil {
		t.Fatalf("the page has no command for bad messages:\n%s", text)
	}
	shell := exec.CommandContext(s.Ctx, "sh", "-c", command[1])
	shell.Env = []string{"PATH=" + filepath.Dir(shared.Binary.Path), "ADMIN_ADDR=" + r.adminAddr()}
	if out, err := shell.CombinedOutput(); err != nil || strings.Contains(string(out), "brake is on") {
		t.Fatalf("%s: %v\n%s", command[1], err, out)
	}
	s.Answered(good...)
	must.Equal(t, "dead letters", len(bad), len(s.DeadLetters(len(bad))))
	for _, id := range slices.Concat(bad, good) {
		s.Posts(id, 1)
	}
}

// page gets the status page, with another Host header if one is given.
func (r *replica) page(host string) string {
	s := r.stand
	s.Helper()
	request, err := http.NewRequestWithContext(s.Ctx, http.MethodGet, r.HealthURL+"/", nil)
	s.Must(err)
	request.Host, request.Close = host, true
	response, err := http.DefaultClient.Do(request)
	s.Must(err)
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(response.Body)
	s.Must(err)
	return string(body)
}
