//go:build e2e

package rollouts

import (
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/testkit"
)

// lastWithoutSlowRejections is version 0.8.0, for which a rejection is final however long it took.
const lastWithoutSlowRejections = "0d9ea1b9c303d2e3074ead294cdfbecf3becb9a8"

// The application stores the items that it declines, so the search lists them. Each must be sent again all the same.
func TestOldReleaseEndsASlowRejectionAsThePresentDoes(t *testing.T) {
	t.Parallel()
	released := fixture.BuildCommit(t, lastWithoutSlowRejections)

	for name, binary := range map[string]*testkit.Binary{"released": released, "present": fixture.Shared.Binary} {
		t.Run(name+", with its own dead letters", func(t *testing.T) {
			t.Parallel()
			d, settings := deployDecliningService(t)
			ids := []string{"retried-saved", "edited-saved", "republished-saved"}
			r, operator := declineSlowly(d, binary, settings, ids...)
			d.WaitDepth(d.Dead, len(ids))

			operator.mustRun("retry", "--id", "retried-saved")
			operator.mustRun("edit", "--id", "edited-saved", "--file", "-", "--yes")

			d.WaitForgotten("republished-saved") // until then, another body is a conflict
			corrected := fixture.Message("republished-saved")
			corrected.Body = []byte(`{"corrected":true}`)
			d.PublishMessages(corrected)

			wantSentAgain(d, r, ids...)
		})

		t.Run(name+", in reject mode", func(t *testing.T) {
			t.Parallel()
			d, settings := deployDecliningService(t)
			d.Redeclare(d.Dead, d.Client.DeclareQuorum, nil)
			d.Redeclare(d.Queue, d.Client.DeclareSource, amqp.Table{"x-dead-letter-exchange": "", "x-dead-letter-routing-key": d.Dead})
			settings["DEADLETTER_MODE"] = "reject"
			r, operator := declineSlowly(d, binary, settings, "retried")
			d.WaitDepth(d.Dead, 1)

			operator.mustRun("retry", "--from", d.Dead, "--id", "retried")

			wantSentAgain(d, r, "retried")
		})
	}
}

// declineSlowly starts a replica, and returns when it has given these messages up.
func declineSlowly(d *fixture.Deployment, binary *testkit.Binary, settings fixture.Env, ids ...string) (*fixture.Replica, mendingOperator) {
	r := d.StartBinary(binary, settings)
	d.Publish("witness")
	d.Answered("witness")

	d.Publish(ids...)
	r.WaitMetric(`rabbitonce_dead_letters_total{queue="{queue}",reason="rejected"}`, float64(len(ids)))

	return r, mendingOperator{d: d, binary: binary, settings: d.Settings(settings, fixture.Env{"ADMIN_ADDR": "none"})}
}

func wantSentAgain(d *fixture.Deployment, r *fixture.Replica, ids ...string) {
	const witnesses = 1
	r.WaitMetric(`rabbitonce_deliveries_total{outcome="done",queue="{queue}"}`, float64(witnesses+len(ids)))

	for _, id := range ids {
		d.Posts(id, 2)
	}
}
