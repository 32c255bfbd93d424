//go:build e2e

package deadletters

import (
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
)

// Catches: a dead letter that inspect misses or uses up; a next step that does not work, or that repeats finished work.
func TestInspectFindsAndKeepsDeadLetters(t *testing.T) {
	t.Parallel()
	forBothDeadLetterQueues(t, func(d *fixture.Deployment) {
		deadAt := time.Now().UTC().Format(time.RFC3339)
		rejected := fixture.NewDeadLetter(d.Queue, "4711", amqp.Table{
			"x-rabbitonce-status": int64(422), "x-rabbitonce-response": "no stock", "x-rabbitonce-dead-at": deadAt,
		})
		unknown := fixture.NewDeadLetter(d.Queue, "other", amqp.Table{"x-rabbitonce-reason": "unknown-outcome"})
		d.PlantDeadLetters(rejected, unknown)

		out := d.WantCommand(nil, 0, "no stock", "inspect", d.Queue, "4711")
		must.Contain(d, out, "rejected", "422", deadAt)
		d.WantCommand(nil, 0, `"to_do": "check whether the service processed`, "inspect", d.Queue, "other", "--json")
		d.WantCommand(nil, 0, "no stock", "inspect", d.Queue, "4711", "--from", d.Dead)
		absent := d.WantCommand(nil, 1, "No dead letter in", "inspect", d.Queue, "stock")

		d.Paste(nil, regexp.MustCompile(`rabbitonce dead-letters list .*`).FindString(absent), "4711")
		d.Paste(nil, regexp.MustCompile(`rabbitonce dead-letters show .*`).FindString(out), "no stock")
		d.Paste(nil, regexp.MustCompile("rabbitonce dead-letters retry [^`]*").FindString(out), "retried: 1")
		d.Start().WaitLog("settled", "fate", "done")

		d.PlantDeadLetters(rejected)
		must.Omit(d, d.WantCommand(nil, 0, "has succeeded", "inspect", d.Queue, "4711"), "dead-letters retry")

		withoutBroker := fixture.Env{"RABBITMQ_URL": d.UnreachableBroker()}
		must.Contain(d, d.WantCommand(withoutBroker, 0, "Could not see all dead letters", "inspect", d.Queue, "4711"), "done")
		d.WantCommand(withoutBroker, 1, "nothing is recorded", "inspect", d.Queue, "other")
		wantDeadLetters(d, []string{"4711", "other"})
	})
}

func TestInspectSparesAQueueThatAllowsNoReturn(t *testing.T) {
	t.Parallel()
	d := fixture.NewDeployment(t, nil)
	d.Must(d.Client.Delete(d.Dead))
	d.Must(d.Client.DeclareQuorum(d.Dead, amqp.Table{"x-delivery-limit": int64(0)}))
	d.PublishDeadLetters("a")

	d.WantCommand(nil, 1, "delivery limit", "inspect", d.Queue, "a")
	wantDeadLetters(d, []string{"a"})
}

// Catches: a count of 0 while a command or the console holds the dead letters, or an old count after they are gone.
func TestHeldDeadLettersAreCounted(t *testing.T) {
	t.Parallel()
	forBothDeadLetterQueues(t, func(d *fixture.Deployment) {
		d.PublishDeadLetters("a")
		r := d.Start()
		untilOverviewSays := func(text string) {
			d.UntilEvery(fixture.SlowPoll, text, func() (bool, error) {
				return strings.Contains(r.CallAdmin(http.MethodGet, "/queues/"+d.Queue+"/messages"), text), nil
			})
		}
		untilOverviewSays("1 in " + d.Dead)

		cfg, _ := config.Parse([]string{"RABBITMQ_URL=" + d.Settings()["RABBITMQ_URL"]}) // only the broker's settings matter
		reader, _, err := broker.New(cfg).OpenSource(d.Ctx, d.Dead)
		d.Must(err)
		defer reader.Abort()
		_, _, err = reader.Announce(d.Ctx, 0)
		d.Must(err)
		_, _, err = reader.Take()
		d.Must(err)

		untilOverviewSays("1 in " + d.Dead + "; a client is reading")
		r.WaitMetric(`rabbitonce_dead_letters_waiting{queue="{queue}"}`, 1)

		d.Must(reader.Close(d.Ctx, 1))
		d.RunDeadLetters("discard", "--all", "--yes", "--no-backup")
		untilOverviewSays(`"dead_letters_waiting": 0`)
	})
}

func TestASelectionSaysWhatItCannotDo(t *testing.T) {
	t.Parallel()
	d := fixture.NewDeployment(t, nil)
	damaged := fixture.NewDeadLetter(d.Queue, "damaged", nil)
	damaged.Body = []byte("\x1f\x8b\x08")
	brotli := fixture.NewDeadLetter(d.Queue, "brotli", nil)
	brotli.ContentEncoding = "br"
	d.PlantDeadLetters(damaged, brotli, fixture.NewDeadLetter(d.Queue, "plain", nil))

	const note = "2 dead letter(s) whose compressed body could not be searched"
	d.WantCommand(nil, 0, note, "dead-letters", "list", d.Queue, "--text", "zipword")
	d.WantCommand(nil, 0, note, "redrive", d.Queue, "--dry-run", "--text", "zipword")

	refusal := d.WantCommand(nil, 2, "more than once",
		"dead-letters", "discard", d.Queue, "--yes", "--no-backup", "--text", "zipword", "--text", "plain")
	must.Omit(t, refusal, "usage:")
	d.WantReady(d.Dead, 3)
}
