//go:build e2e

package consumers

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/testkit"
)

const (
	otherConsumerFound = "the queue has a consumer that is not a replica"
	notMoving          = "the queue is not moving"
	brakeYields        = "the brake is on: leaving the messages to the queue's other consumers"

	singleActive = true
	allActive    = false
)

// wantReported waits until the log has a warning, and wants it in a metric and on the page too.
func wantReported(r *fixture.Replica, warning, metric string) {
	d := r.Deployment
	began := time.Now()

	r.WaitLog(warning)
	d.Logf("%s: after %s", warning, time.Since(began).Round(time.Second))

	r.WaitMetric(fmt.Sprintf("rabbitonce_%s{queue=%q}", metric, d.Queue), 1)
	if page := r.Page("/"); !strings.Contains(strings.ToLower(page), warning) {
		d.Errorf("the page lacks %q:\n%s", warning, page)
	}
}

func TestAnotherConsumerIsReported(t *testing.T) {
	t.Parallel()

	for name, start := range map[string]func(*fixture.Deployment){
		"hanging":        func(d *fixture.Deployment) { program{}.start(d) },
		"with priority":  func(d *fixture.Deployment) { program{arguments: amqp.Table{"x-priority": 10}}.start(d) },
		"automatic acks": func(d *fixture.Deployment) { program{autoAck: true}.start(d) },
		"another store":  func(d *fixture.Deployment) { startConsuming(d, fixture.Env{"DEDUP_PREFIX": "other"}) },
	} {
		t.Run(name, func(t *testing.T) {
			d := deploy(t, "quorum", allActive)
			start(d)
			r := startConsuming(d)
			d.Publish(fixture.IDs("order", 20)...)

			wantReported(r, otherConsumerFound, "queue_other_consumers")
		})
	}
}

func TestReplicasAndCommandsAreNoOtherConsumers(t *testing.T) {
	d := deploy(t, "quorum", allActive)
	d.StartBinary(fixture.BuildCommit(t, testkit.ReleasedCommit)).WaitConsuming()

	witness := startConsuming(d)
	changing := startConsuming(d)

	// This outlasts the delay of the warning. TestKilledReplicasThatTheBrokerStillCountsAreNoOtherConsumers adds kills, in virtual time.
	for range 8 {
		next := startConsuming(d)
		changing.Terminate()
		changing = next

		d.Check(nil)
		d.WantCommand(nil, 0, "consuming", "replicas")
		time.Sleep(30 * time.Second)
	}

	if strings.Contains(witness.Logs.Text(), otherConsumerFound) {
		t.Error("a replica or a command was reported")
	}
}

func TestABrakedReplicaComesBackFromAProgramThatHangs(t *testing.T) {
	d := deploy(t, "quorum", allActive)
	d.Service.Behave(fixture.ForPrefix("bad", testkit.Action{Status: http.StatusInternalServerError}))
	program{prefetch: 1}.start(d)
	r := startConsuming(d, fixture.Retry500)

	d.Publish(fixture.IDs("bad", 16)...)
	r.WaitLog(brakeYields)

	// A good message would release the brake, which ends the yielding too.
	published := time.Now()
	d.Publish(fixture.IDs("bad-later", 5)...)

	d.UntilEvery(time.Second, "the yielding ends under the brake", func() (bool, error) {
		var state struct {
			Queues []struct{ Brake *struct{ Yielding bool } }
		}
		if err := r.Status(d.Ctx, &state); err != nil {
			return false, err
		}

		brake := state.Queues[0].Brake
		return brake != nil && !brake.Yielding, nil
	})
	t.Logf("the yielding ended after %s", time.Since(published).Round(time.Second))

	d.Publish("good")
	r.WaitSettled("done", 1)
}

func TestABrakedReplicaHandsOverToItsStandby(t *testing.T) {
	t.Parallel()

	for name, failure := range map[string]testkit.Action{"500": {Status: http.StatusInternalServerError}, "no answer": {Hang: true}} {
		t.Run(name, func(t *testing.T) {
			d := deploy(t, "quorum", singleActive)
			d.Defaults = fixture.RetryPolicy // the standby also gets what the broken service has left in doubt
			brokenService := d.StartService(fixture.Always(failure))
			broken := startConsuming(d, fixture.Env{"FORWARD_URL": brokenService.URL + "/work"})
			standby := startConsuming(d)

			d.Publish(fixture.IDs("order", 60)...)
			broken.WaitLog(brakeYields)
			standby.WaitSettled("done", 60)
		})
	}
}

func TestAnActiveProgramThatHangsIsReported(t *testing.T) {
	t.Parallel()

	for _, queueType := range []string{"quorum", "classic"} {
		t.Run(queueType, func(t *testing.T) {
			d := deploy(t, queueType, singleActive)
			stop := program{prefetch: 1}.start(d)
			r := startConsuming(d)
			d.Publish(fixture.IDs("order", 20)...)

			wantReported(r, notMoving, "queue_not_moving")

			stop()
			r.WaitSettled("done", 20)
			r.WaitLog("a notice has ended", "notice", "not-moving")
		})
	}
}

func TestTheManagementAPIShowsAProgramThatAMQPHides(t *testing.T) {
	d := deploy(t, "quorum", singleActive)
	program{prefetch: 1}.start(d)
	r := startConsuming(d, d.WithPolicies())

	wantReported(r, otherConsumerFound, "queue_other_consumers")

	d.WantCommand(d.WithPolicies(), 0, "1 other consumer(s)", "replicas")
	if _, output := d.Check(d.WithPolicies()); !fixture.ContainsAll(output, []string{"1 other consumer(s)", "none, so only"}) {
		t.Errorf("check misses the consumer, or that the queue has no binding:\n%s", output)
	}
}

func TestAnOverloadedProgramIsNotTakenToHang(t *testing.T) {
	d := deploy(t, "quorum", singleActive)
	channel, _ := d.OpenChannel()
	d.Must(channel.Qos(1, 0, false))
	deliveries, err := channel.Consume(d.Queue, "overloaded", false, false, false, false, nil)
	d.Must(err)

	withAPI := startConsuming(d, d.WithPolicies())

	for round := range 11 * 60 / 3 { // so often that no count is below the previous one
		d.Publish(fixture.IDs(fmt.Sprint("order-", round), 3)...)
		delivery := <-deliveries
		d.Must(delivery.Ack(false))
		time.Sleep(3 * time.Second)
	}

	withAPI.WaitMetric(fmt.Sprintf("rabbitonce_queue_ready{queue=%q}", d.Queue), 400)
	if strings.Contains(withAPI.Logs.Text(), notMoving) {
		t.Error("the queue was reported as not moving")
	}
}
