//go:build e2e

package service

import (
	"html"
	"net/http"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

const badRunAnswer = `{"error":"customer <b>77</b> is unknown"}`

// startBadRun lets one message succeed, and then publishes 200 that the service rejects and ten good ones. They follow
// a drain, so the brake holds.
func startBadRun(t *testing.T) (r *fixture.Replica, bad, good []string) {
	d := fixture.NewDeployment(t, fixture.ForPrefix("bad", testkit.Action{Status: http.StatusGone, Body: []byte(badRunAnswer)}))
	bad, good = fixture.IDs("bad", 200), fixture.IDs("good", 10)
	var all []amqp.Publishing
	for _, id := range slices.Concat([]string{"first"}, bad, good) {
		p := fixture.Message(id)
		if p.Body = []byte(`{"customer":1}`); slices.Contains(bad, id) {
			p.Body = []byte(`{"customer":77}`)
		}
		all = append(all, p)
	}
	r = d.Start(fixture.Env{"LOG_LEVEL": "info"})
	d.Must(d.Client.PublishTo(d.Ctx, d.Queue, all[0]))
	r.WaitSettled("done", 1)
	must.Equal(t, "the exit code of drain", 0, r.RunCommand(nil, "drain").Code)
	must.Equal(t, "the exit code of its end", 0, r.RunCommand(nil, "drain", "--undo").Code)
	d.Must(d.Client.PublishTo(d.Ctx, d.Queue, all[1:]...))
	return r, bad, good
}

// Catches: a brake that hides the service's response from the operator or shows it to everyone, blames a setting that has worked, or needs
// a restart to let bad messages pass.
func TestTheBrakeIsReleasedAsThePageSays(t *testing.T) {
	t.Parallel()
	r, bad, good := startBadRun(t)
	d := r.Deployment
	d.Until("20 messages have failed in a row", func() (bool, error) {
		var status struct {
			Queues []struct {
				Brake struct {
					InARow int `json:"in_a_row"`
				}
			}
		}
		err := r.Status(d.Ctx, &status)
		return err == nil && status.Queues[0].Brake.InARow >= 20, err
	})
	var markup string
	d.Until("the page shows the brake", func() (bool, error) {
		markup = r.Page("/")
		return strings.Contains(markup, "--release-brake"), nil
	})
	must.Omit(t, markup, "CSRF") // blame for a setting that has worked
	must.Omit(t, markup+r.Page("/status")+r.Logs.Text(), "customer")
	d.Until("inspect shows the pause and the response", func() (bool, error) { // during an attempt there is no pause
		shown := r.RunCommand(nil, "inspect", d.Queue)
		return shown.Code == 0 && strings.Contains(shown.Text(), "or later; response: "+badRunAnswer), nil
	})

	text := html.UnescapeString(regexp.MustCompile(`<[^>]*>`).ReplaceAllString(markup, ""))
	command := regexp.MustCompile(`are bad, (rabbitonce .*?) lets them become`).FindStringSubmatch(text)
	if command == nil {
		t.Fatalf("the page has no command for bad messages:\n%s", text)
	}
	shell := exec.CommandContext(d.Ctx, "sh", "-c", command[1])
	shell.Env = []string{"PATH=" + filepath.Dir(fixture.Shared.Binary.Path), "ADMIN_ADDR=" + r.AdminAddr()}
	if out, err := shell.CombinedOutput(); err != nil || strings.Contains(string(out), "brake is on") {
		t.Fatalf("%s: %v\n%s", command[1], err, out)
	}
	d.Answered(good...)
	must.Equal(t, "dead letters", len(bad), len(d.DeadLetters(len(bad))))
	for _, id := range slices.Concat(bad, good) {
		d.Posts(id, 1)
	}
}
