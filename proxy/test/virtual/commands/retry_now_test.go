package commands

import (
	"net/http"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/world"
)

var tenMinuteWaits = []string{"FORWARD_STATUS_FAIL=500", "RETRY_BACKOFF=10m"}

// failFirstAttempts publishes messages whose first attempt fails, and lets them reach their wait queue.
func failFirstAttempts(term *terminal, ids ...string) {
	for _, id := range ids {
		term.Script(id, world.Reply{Status: http.StatusInternalServerError}, world.Reply{})
	}
	term.Publish(ids...)
	term.wait(10 * time.Second)
}

func TestRetryNow(t *testing.T) {
	settings := append([]string{world.RetryUnknown}, tenMinuteWaits...) // so that an unknown outcome waits too

	record(t, "retry_now", world.Options{Environ: settings}, func(term *terminal) {
		term.note("No replica runs, and nothing has failed.")
		term.run("retry-now orders")

		term.start("first")
		term.start("second")
		term.Publish(world.IDs("good", 10)...)
		term.Script("task", world.Reply{Status: http.StatusTooManyRequests, Header: http.Header{"Retry-After": {"3600"}}})
		term.Script("cut-off", world.Reply{Drop: true})
		term.Publish("task", "cut-off")
		failFirstAttempts(term, world.IDs("order", 3)...)

		term.note("Three messages have failed, one is scheduled, and one has an unknown outcome.")
		term.run("retry-now orders")
		term.wait(10 * time.Second)
		term.run("retry-now orders --json")

		term.SetStoreDown(true)
		term.note("The store is down.")
		term.run("retry-now orders")
	})
}

func TestRetryNowWithTheBrakeOn(t *testing.T) {
	record(t, "retry_now_brake", world.Options{Environ: tenMinuteWaits}, func(term *terminal) {
		term.start("first")
		term.Handle(world.Always(world.Reply{Status: http.StatusInternalServerError}))
		term.Publish(world.IDs("order", 5)...)
		term.wait(30 * time.Second)

		term.note("Every message has failed, and the service is still broken.")
		resumed := term.run("resume orders --all-replicas")
		term.follow(resumed, "After a repair, run:")

		term.wait(10 * time.Second)
		term.Handle(nil)
		term.note("The service is repaired.")
		term.run("retry-now orders")
		term.wait(time.Second)
		term.WantFinished()
	})
}

func TestRetryNowWithALengthLimit(t *testing.T) {
	options := world.Options{Environ: tenMinuteWaits, Arguments: amqp.Table{"x-max-length": int64(100)}}

	record(t, "retry_now_limit", options, func(term *terminal) {
		term.start("first")
		failFirstAttempts(term, "order")

		refused := term.run("retry-now orders")
		term.follow(refused, "To retry anyway, run:")
	})
}

func TestRetryNowWithRecordsInMemory(t *testing.T) {
	options := world.Options{Environ: append([]string{"DEDUP_STORE=memory"}, tenMinuteWaits...)}

	record(t, "retry_now_memory", options, func(term *terminal) {
		term.note("No process runs.")
		term.run("DEDUP_STORE=memory retry-now orders")

		term.start("first")
		failFirstAttempts(term, "order")
		term.note("A message has failed.")
		term.run("DEDUP_STORE=memory retry-now orders")
	})
}
