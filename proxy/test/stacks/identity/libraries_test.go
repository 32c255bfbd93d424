//go:build stacks

package identity

import (
	"encoding/json"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/doctest"
	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

const python = "/usr/bin/python3"

// The work of the examples is a POST to the deployment's service, with the key "QUEUE BODY". So its journal has the books.
func TestTheManualsSettingsWorkWithTheLibraries(t *testing.T) {
	t.Parallel()
	test := fixture.New(t)
	dir := t.TempDir()
	test.Must(os.CopyFS(dir, os.DirFS(testkit.RepositoryPath("docs/examples/libraries"))))
	test.Must(os.CopyFS(dir, os.DirFS("testdata")))
	run(test, dir, "", python, "-m", "pip", "install", "--quiet", "--no-compile", "--target", "packages", "--requirement", "requirements.txt")
	run(test, dir, "", "npm", "install", "--prefer-offline", "--no-audit", "--no-fund")

	for name, library := range map[string]struct{ command, success string }{
		"asgi-idempotency-header": {uvicorn("with_asgi"), "201"},
		"express-idempotency":     {"node with_express.js", "204"},
		"django-idempotency-key":  {uvicorn("with_django"), "204"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testLibrary(t, dir, library.command, library.success)
		})
	}

	t.Run("CloudEvents", func(t *testing.T) {
		t.Parallel()
		testCloudEvents(t, dir)
	})
}

func uvicorn(module string) string { return python + " -m uvicorn --port $PORT " + module + ":app" }

func serveExample(d *fixture.Deployment, dir, command string) string {
	return serve(d.Test, dir, command, fixture.Env{"PYTHONPATH": "packages", "WORK_URL": d.Service.URL})
}

var shownSetting = regexp.MustCompile(`(?m)^    (\w+)=("[^"]*"|.*)`)

// settingsInManual returns the settings that a part of the manual shows as a block.
func settingsInManual(text string) fixture.Env {
	settings := fixture.Env{}
	for _, match := range shownSetting.FindAllStringSubmatch(text, -1) {
		settings[match[1]] = strings.Trim(match[2], `"`)
	}
	return settings
}

func testLibrary(t *testing.T, dir, command, success string) {
	d := fixture.NewDeployment(t, func(r testkit.Received) testkit.Action {
		if strings.HasSuffix(r.Key, "throws") && r.Number == 1 {
			return testkit.Action{Status: http.StatusInternalServerError}
		}
		return testkit.Action{}
	})
	other := d.Queue + ".other"
	d.Declare(other)

	// In observe mode, a duplicate reaches the library as the repeat after a lost answer does.
	d.Defaults = settingsInManual(doctest.Read(t, "docs/4-options/idempotency-libraries.md")).With(fixture.Env{
		"QUEUES": d.Queue + "," + other, "DEDUP_MODE": "observe", "RETRY_BACKOFF": "1s", "FORWARD_ON_UNKNOWN": "retry",
		"FORWARD_URL": serveExample(d, dir, command), "FORWARD_STATUS_DONE": success,
	})
	publish := func(queue, id string) { d.Must(d.Client.PublishTo(d.Ctx, queue, fixture.Text(id, id))) }
	sendToBothQueues := func(r *fixture.Replica, id string) {
		publish(d.Queue, id)
		r.WaitSettled("done", 1)
		publish(other, id)
		r.WaitMetric(`rabbitonce_deliveries_total{outcome="done",queue="`+other+`"}`, 1)
	}

	r := d.Start()
	sendToBothQueues(r, "shared")
	d.Posts(other+" shared", 1)

	publish(d.Queue, "shared")
	r.WaitSettled("done", 2)
	d.Posts(d.Queue+" shared", 1)

	publish(d.Queue, "throws")
	r.WaitSettled("done", 3)
	d.Posts(d.Queue+" throws", 2)
	must.Omit(t, r.Logs.Text(), `"status":409`)
	d.NoDeadLetters()
	r.Terminate()

	// The control: without the queue's name in the key, the second queue's work is lost.
	sendToBothQueues(d.Start(fixture.Env{"FORWARD_HEADERS": "Message-Key: {id}"}), "unscoped")
	d.Posts(other+" unscoped", 0)
}

// The SDK encodes two events with the same id and data from two sources, and the handler decodes them with it.
func testCloudEvents(t *testing.T, dir string) {
	var encoded map[string][]struct {
		Headers     amqp.Table
		ContentType string
		Body        string
	}
	test := fixture.New(t)
	test.Must(json.Unmarshal(run(test, dir, "", "env", "PYTHONPATH=packages", python, "events.py"), &encoded))

	mapping := settingsInManual(doctest.Section(t, "docs/5-reference/http.md", "### CloudEvents"))["FORWARD_HEADERS"]
	for mode, settings := range map[string]fixture.Env{
		"structured": {"DEDUP_ID_FROM": "json:/source+json:/id"},
		"amqp":       {"DEDUP_ID_FROM": "header:cloudEvents_source+header:cloudEvents_id", "FORWARD_HEADERS": mapping},
		"rabbitmq":   {"DEDUP_ID_FROM": "header:ce-source+header:ce-id", "FORWARD_HEADERS": strings.ReplaceAll(mapping, "cloudEvents_", "ce-")},
	} {
		t.Run(mode, func(t *testing.T) {
			must.Contain(t, doctest.Read(t, "docs/5-reference/message-ids.md"), "`"+settings["DEDUP_ID_FROM"]+"`")
			d := fixture.NewDeployment(t, nil)
			r := d.Start(settings, fixture.Env{"FORWARD_URL": serveExample(d, dir, uvicorn("events")), "FORWARD_STATUS_DONE": "204"})

			for _, event := range encoded[mode] {
				m := amqp.Publishing{Headers: event.Headers, ContentType: event.ContentType, Body: []byte(event.Body)}
				d.PublishMessages(m, m)
			}

			r.WaitOutcomes(map[string]float64{"done": 2, "duplicate": 2})
			d.Posts(d.Queue+" /shop/eu 1 order.paid A-1", 1)
			d.Posts(d.Queue+" /shop/us 1 order.paid A-1", 1)
		})
	}
}
