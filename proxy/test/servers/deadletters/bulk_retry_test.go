//go:build e2e

package deadletters

import (
	"net/http"
	"testing"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

// Catches: a lost confirm that is reported as a message not sent; a second run that sends the new unknown outcome unseen.
func TestARetryAroundALostConfirmRepeatsNoWork(t *testing.T) {
	t.Parallel()
	d := fixture.NewDeployment(t, func(r testkit.Received) testkit.Action {
		if r.Key == "invalid" && r.Number == 1 {
			return testkit.Action{Status: http.StatusUnprocessableEntity}
		}
		return testkit.Action{Works: true, Close: r.Key == "booked"}
	})
	const unknownOutcomes = `rabbitonce_dead_letters_total{queue="{queue}",reason="unknown-outcome"}`
	settings := fixture.Env{"FORWARD_TIMEOUT": "3s"}
	r := d.Start(settings, d.WithoutBrake("the first messages fail"))
	d.Publish("booked", "invalid")
	d.WaitDepth(d.Dead, 2)

	d.WantCommand(settings, 0, "left out: 1 dead letter (unknown-outcome)", "dead-letters", "retry", d.Queue, "--all")
	d.WantCommand(settings, 0, "left out: 1 dead letter (unknown-outcome)", "redrive", d.Queue)
	d.Answered("invalid")
	d.Posts("booked", 1)

	proxies := d.NewProxies()
	atPublish := proxies.AMQP.Barrier(testkit.ToServer, testkit.BasicPublish(d.Queue))
	command := startRedrive(d, settings.With(proxies.Env), "--id", "booked")
	d.Must(atPublish.Wait(d.Ctx)) // earlier confirms belong to the test for an alarm
	atConfirm := proxies.AMQP.Barrier(testkit.ToClient, testkit.BasicAck())
	atPublish.Release()
	d.Must(atConfirm.Wait(d.Ctx))
	atConfirm.Drop()
	command.Exits(1)
	must.Contain(t, command.Logs.Text(), "may have been sent", "rabbitonce inspect "+d.Queue+" booked", "add --until")

	r.WaitMetric(unknownOutcomes, 2)
	d.WaitDepth(d.Dead, 2)
	d.WantCommand(settings, 1, "left out: 2 dead letters (shared-id)", "redrive", d.Queue, "--id", "booked")
	d.WantCommand(settings, 1, "left out: 2 dead letters (shared-id)", "dead-letters", "retry", d.Queue, "--id", "booked")
	d.Settled()
	d.Posts("booked", 2)
}
