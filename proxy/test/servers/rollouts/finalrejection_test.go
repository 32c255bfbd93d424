//go:build e2e

package rollouts

import (
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/fixture"
)

// The application stores the items that it declines, so the search lists them. Each must be sent again all the same.
func TestWeeklyASlowRejectionIsFinal(t *testing.T) {
	t.Parallel()

	t.Run("with a dead-letter queue", func(t *testing.T) {
		t.Parallel()
		d, settings := deployDecliningService(t)
		ids := []string{"retried-saved", "edited-saved", "republished-saved"}
		r, operator := declineSlowly(d, settings, ids...)
		d.WaitDepth(d.Dead, len(ids))

		operator.mustRun("retry", "--id", "retried-saved")
		operator.mustRun("edit", "--id", "edited-saved", "--file", "-", "--yes")

		d.WaitForgotten("republished-saved") // until then, another body is a conflict
		corrected := fixture.Message("republished-saved")
		corrected.Body = []byte(`{"corrected":true}`)
		d.PublishMessages(corrected)

		wantSentAgain(d, r, ids...)
	})

	t.Run("in reject mode", func(t *testing.T) {
		t.Parallel()
		d, settings := deployDecliningService(t)
		d.Redeclare(d.Dead, d.Client.DeclareQuorum, nil)
		d.Redeclare(d.Queue, d.Client.DeclareSource, amqp.Table{"x-dead-letter-exchange": "", "x-dead-letter-routing-key": d.Dead})
		settings["DEADLETTER_MODE"] = "reject"
		r, operator := declineSlowly(d, settings, "retried")
		d.WaitDepth(d.Dead, 1)

		operator.mustRun("retry", "--from", d.Dead, "--id", "retried")

		wantSentAgain(d, r, "retried")
	})
}

// declineSlowly starts a replica, and returns when it has given these messages up.
func declineSlowly(d *fixture.Deployment, settings fixture.Env, ids ...string) (*fixture.Replica, mendingOperator) {
	r := d.Start(settings)
	d.Publish("witness")
	d.Answered("witness")

	d.Publish(ids...)
	r.WaitMetric(`rabbitonce_dead_letters_total{queue="{queue}",reason="rejected"}`, float64(len(ids)))

	return r, mendingOperator{d: d, settings: d.Settings(settings, fixture.Env{"ADMIN_ADDR": "none"})}
}

func wantSentAgain(d *fixture.Deployment, r *fixture.Replica, ids ...string) {
	const witnesses = 1
	r.WaitMetric(`rabbitonce_deliveries_total{outcome="done",queue="{queue}"}`, float64(witnesses+len(ids)))

	for _, id := range ids {
		d.Posts(id, 2)
	}
}
