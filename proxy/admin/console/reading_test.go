package console_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/admin/console"
	"rabbitonce/proxy/deadletters/letter"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/world"
)

func TestASlowReadCanBeCancelledAndIsShownOnlyOnce(t *testing.T) {
	world.Run(t, world.Options{Latency: slowNetwork}, func(t *testing.T, w *world.World) {
		addDeadLetters(w, "rejected", "a", "b")
		v := visit(t, w)
		running := v.send(ordersPage, nil).wants(200, "Reading orders.dead", "<progress")
		cancelled := v.settle(v.post("/cancel", "task", running.field("task"))).wants(200, "Cancelled")
		v.open(cancelled.link("Try again")).wants(200, "2 dead letters are waiting")

		other := visit(t, w)
		asked := other.open(other.open(ordersPage).link("Retry all"))
		other.settle(other.post("/act", "plan", asked.field("plan"), "rate", "100")).wants(200, "Retried 2")

		v.open(ordersPage).wants(200, "No dead letters are waiting")
	})
}

func TestPagesOfAList(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		addDeadLetters(w, "rejected", world.IDs("a", 70)...)
		v := visit(t, w)
		first := v.open(ordersPage).wants(200, "1 to 50 of 70")
		second := v.open(ordersPage+"&page="+first.find(`name="page" value="(\d+)">Newer`)).wants(200, "51 to 70 of 70", "Older")
		for _, id := range world.IDs("a", 70) {
			w.Want("rows of "+id, strings.Count(first.text+second.text, ">"+id+"</a>"), 1)
		}
	})
}

func TestALongQueueIsReadOnceForItsGroups(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		addDeadLetters(w, "rejected", world.IDs("a", console.MaxForSecondPass+1)...)
		must.Omit(t, visit(t, w).open(ordersPage).wants(200, "2,001 dead letters", "1 cause", "List the oldest").text, "<table")
	})
}

func TestSeveralQueues(t *testing.T) {
	settings := []string{
		"QUEUES=orders,mails,legacy", "DEADLETTER_QUEUE=orders.dead",
		"QUEUE_LEGACY_DEADLETTER_MODE=reject", "QUEUE_LEGACY_" + world.RetryUnknown,
	}
	world.Run(t, world.Options{Environ: settings}, func(t *testing.T, w *world.World) {
		addDeadLetters(w, "rejected", "order-1", "order-2")
		w.Start("first")
		w.PublishTo("mails", world.Message("order-1"))
		time.Sleep(time.Second)
		v := visit(t, w)
		v.open("/").wants(200, "2 dead letters are waiting", "share it", "--from")
		v.open("/queue?queue=mails").wants(200, "No dead letters", "2 messages of other")
		found := v.open("/search?text=order-1").wants(200, ">order-1</a>", ">mails</a>", "<dd>done</dd>")
		must.Omit(t, found.text, "order-2")
	})
}

func TestDeadLettersThatAnotherReaderHoldsAreNotCalledNone(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		w.Declare(world.DeadLetterQueue, amqp.Table{"x-queue-type": "classic"})
		w.PublishTo(world.DeadLetterQueue, deadLetter("a", "rejected", make([]byte, 1<<17))) // more than an export buffers
		v, other := visit(t, w), visit(t, w)
		holding, release := make(chan struct{}, 2), make(chan struct{})
		go func() {
			//nolint:errcheck // it only holds the dead letters
			_, _, _ = other.FirstQueue().Export(t.Context(), letter.Selector{}, blockingWriter{holding, release}, nil)
		}()
		<-holding
		for _, address := range []string{"/", ordersPage, "/export?queue=orders"} {
			page := v.open(address)
			must.Contain(t, page.text, "reader holds dead letters")
			must.Omit(t, page.text, "No dead letters")
		}
		close(release)
	})
}

type blockingWriter struct{ holding, release chan struct{} }

func (w blockingWriter) Write([]byte) (int, error) {
	w.holding <- struct{}{}
	<-w.release
	return 0, errors.New("full")
}
