//go:build e2e

package deadletters

import (
	"net/http"
	"strings"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

const sameEventAdvice = "If both are the same event, discard the dead letter"

// publishConflict lets the first body succeed, and waits for the dead letter of the second. Both have the ID 7.
func publishConflict(r *fixture.Replica, first, second string) {
	d := r.Deployment
	d.Helper()
	d.Service.KeepBodies()

	publishOrderSeven(d, first)
	r.WaitLog("settled", "fate", "done")
	publishOrderSeven(d, second)
	r.WaitLog("settled", "fate", "dead_letter")
	d.WaitDepth(d.Dead, 1)
}

func publishOrderSeven(d *fixture.Deployment, body string) {
	d.Must(d.Client.PublishTo(d.Ctx, d.Queue, amqp.Publishing{MessageId: "7", Body: []byte(body)}))
}

// wantBodies wants exactly these requests, and no dead letter.
func wantBodies(d *fixture.Deployment, want ...string) {
	d.Helper()
	d.PostsBegun(len(want))
	d.Settled()

	var got []string
	for _, request := range d.Service.Journal.Entries() {
		got = append(got, string(request.Body))
	}
	must.Equal(d, "requests", want, got)
	d.NoDeadLetters()
}

func TestEditingAResendRepeatsNothing(t *testing.T) {
	t.Parallel()
	for mode, settings := range map[string]fixture.Env{"queue": nil, "reject": rejecting} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			d := fixture.NewDeployment(t, nil)
			d.Must(d.Client.Delete(d.Queue))
			d.Must(d.Client.DeclareClassic(d.Queue, amqp.Table{"x-dead-letter-exchange": "", "x-dead-letter-routing-key": d.Dead}))
			r := d.Start(settings)
			publishConflict(r, `{"sent":1}`, `{"sent":2}`)

			edit := "rabbitonce dead-letters edit " + d.Queue + " --id 7 --keep-body --from " + d.Dead
			unanswered := d.Paste(settings, edit+"; echo exit $?", "add --yes")
			must.Contain(t, unanswered, "succeeded at 2", sameEventAdvice, "exit 1")
			d.Paste(settings, "echo n | "+edit, "nothing was changed")
			must.Contain(t, r.Logs.Text(), sameEventAdvice)

			d.RunDeadLetters("discard", "--id", "7", "--yes", "--no-backup")
			wantBodies(d, `{"sent":1}`)
		})
	}
}

func TestAnEventIsSentAlthoughItsIDWasReused(t *testing.T) {
	t.Parallel()
	for name, yes := range map[string]string{"asked": "echo y | EDIT", "script": "EDIT --yes"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := fixture.NewDeployment(t, fixture.Always(testkit.Action{Status: http.StatusUnprocessableEntity}))
			d.Service.KeepBodies()
			r := d.Start()
			publishOrderSeven(d, "paid")
			r.WaitLog("settled", "fate", "dead_letter")
			d.UntilEvery(fixture.SlowPoll, "the dead record is deleted", func() (bool, error) {
				got := d.RunCommand(nil, "inspect", d.Queue, "7")
				return strings.Contains(got.Text(), "as if it were new"), nil
			})

			d.Service.Behave(nil)
			publishOrderSeven(d, "shipped")
			r.WaitLog("settled", "fate", "done")

			edit := "rabbitonce dead-letters edit " + d.Queue + " --id 7 --keep-body"
			out := d.Paste(nil, strings.Replace(yes, "EDIT", edit, 1), "sent to "+d.Queue)
			must.Contain(t, out, "a different body succeeded at", sameEventAdvice)
			wantBodies(d, "paid", "shipped", "paid")
		})
	}
}

func TestEditKeepsAValueThatServesAsID(t *testing.T) {
	t.Parallel()
	const paid, shipped = `{"order_id":7,"event":"paid"}`, `{"order_id":7,"event":"shipped"}`
	d := fixture.NewDeployment(t, nil)
	settings := fixture.Env{"DEDUP_ID_FROM": "json:/order_id"}
	r := d.Start(settings)
	publishConflict(r, paid, shipped)

	out := d.Paste(settings, "rabbitonce dead-letters edit "+d.Queue+" --id 7 --keep-body", "nothing was changed")
	must.Contain(t, out, "overwrites json:/order_id", `" instead of 7.`, "correct DEDUP_ID_FROM")

	r.Terminate()
	corrected := fixture.Env{"DEDUP_ID_FROM": "json:/order_id+json:/event"}
	d.Start(corrected)
	d.Paste(corrected, "rabbitonce dead-letters retry "+d.Queue+" --reason conflict", "retried: 1")
	wantBodies(d, paid, shipped)
}

func TestAConflictWithoutARecordIsRedrivenOnce(t *testing.T) {
	t.Parallel()
	d := fixture.NewDeployment(t, nil)
	publishConflict(d.Start(), "paid", "shipped")
	must.Contain(t, d.RunCommand(nil, "forget", d.Queue, "7", "--done").Out, "forgotten")

	must.Contain(t, d.Redrive("--reason", "conflict").Out, "while the first message with their ID has a record", "If one returns")
	wantBodies(d, "paid", "shipped")
}
