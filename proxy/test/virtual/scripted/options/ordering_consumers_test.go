package options

import (
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/broker/policy"
	"rabbitonce/proxy/test/kit/world"
)

const orderAtRisk = "another consumer can break the order of this queue"

var orderedWithAPI = []string{"ORDERING=queue", world.RetryUnknown, "RABBITMQ_MANAGEMENT_URL=http://" + world.ManagementAddress}

func TestAnOrderedQueueWarnsWhileItHasOtherConsumers(t *testing.T) {
	world.Run(t, world.Options{Environ: orderedWithAPI}, func(t *testing.T, w *world.World) {
		first := w.Start("first")
		warnings := func() string { return strings.Join(first.Status().Queues[0].Warnings, "\n") }
		time.Sleep(time.Minute)
		w.Want("warnings of a single replica", warnings(), "")

		second := w.Start("second")
		time.Sleep(15 * time.Second)
		w.WantText("warnings", warnings(), "breaks ORDERING", "x-single-active-consumer")
		w.WantLogged(2, orderAtRisk, "key=consumers")
		first.WantMetric(`rabbitonce_queue_danger{key="consumers"}`, 1)

		second.Stop()
		time.Sleep(10 * time.Second)
		w.Want("warnings afterwards", warnings(), "")
	})
}

func TestStandbyReplicasCauseNoWarning(t *testing.T) {
	for _, queueType := range []string{"classic", "quorum"} {
		arguments := amqp.Table{"x-queue-type": queueType, "x-single-active-consumer": true}
		world.RunCase(t, queueType, world.Options{Environ: orderedWithAPI, Arguments: arguments}, func(t *testing.T, w *world.World) {
			w.Start("first")
			w.Start("second")

			time.Sleep(time.Minute)
			w.WantLogged(0, policy.RiskMessage)
			w.WantLogged(0, orderAtRisk)
		})
	}
}
