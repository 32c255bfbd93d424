package commands

import (
	"net/http"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/world"
)

// publishEachKind starts a replica, and gives it one message for each state that inspect can show.
func publishEachKind(term *terminal) {
	term.Script("waiting-1", world.Reply{Status: 429, Header: http.Header{"Retry-After": {"600"}}, Body: "the warehouse is busy"})
	term.Script("dead-1", world.Reply{Status: 422, Body: `{"error":"no such customer"}`})
	term.Script("slow-1", world.Reply{Hang: true})

	term.start("first")
	for _, id := range []string{"done-1", "waiting-1", "dead-1", "slow-1"} {
		term.Publish(id)
		term.wait(time.Second)
	}

	term.wait(10 * time.Second)
	term.note("done-1 has succeeded, waiting-1 waits for a retry, dead-1 was rejected, and slow-1 is in flight.")
}

func TestInspectOfAQueue(t *testing.T) {
	record(t, "inspect_queue", world.Options{}, func(term *terminal) {
		term.note("No replica runs.")
		term.run("inspect orders")

		publishEachKind(term)
		term.run("inspect orders")
		term.run("inspect orders --json")
	})
}

func TestInspectOfAQueueWithoutFailures(t *testing.T) {
	record(t, "inspect_quiet_queue", world.Options{}, func(term *terminal) {
		term.start("first")
		term.note("The replica has had no message.")
		term.run("inspect orders")

		for range 3 {
			term.PublishTo(world.Queue, world.Message(""))
			term.wait(5 * time.Second)
		}
		term.mask(`next attempt at [\d:]+`, "next attempt at <time>")
		term.note("Three messages had no ID.")
		term.run("inspect orders")
	})
}

func TestInspectOfARetryThatLeftTheReplica(t *testing.T) {
	record(t, "inspect_retry_elsewhere", world.Options{}, func(term *terminal) {
		term.Script("task-1", world.Reply{Status: 429, Header: http.Header{"Retry-After": {"120"}}}, world.Reply{Status: 204})
		term.start("first")
		term.Publish("task-1")
		term.wait(10 * time.Second)
		term.WantLogged(1, "the service has asked for a message at a later time", "id=task-1")

		term.Publish("task-1")
		term.wait(10 * time.Second)
		term.note("A duplicate of a scheduled task has arrived early.")
		term.run("inspect orders task-1")

		term.run("pause orders")
		term.start("second")
		term.wait(5 * time.Minute)
		term.note("The second replica has done the task.")
		term.run("inspect orders")
	})
}

func TestInspectOfARetryThatAnotherReplicaHasScheduled(t *testing.T) {
	record(t, "inspect_inherited_retry", world.Options{}, func(term *terminal) {
		term.Script("task-1", world.Reply{Status: 429, Header: http.Header{"Retry-After": {"120"}}})
		first := term.start("first")
		term.Publish("task-1")
		term.wait(10 * time.Second)
		first.Stop()

		term.start("second")
		term.Publish("task-1")
		term.wait(10 * time.Second)
		term.note("A duplicate has reached a replica that has not seen the answer.")
		term.run("inspect orders task-1")
	})
}

func TestInspectOfAnID(t *testing.T) {
	record(t, "inspect_ids", world.Options{}, func(term *terminal) {
		publishEachKind(term)
		for _, id := range []string{"done-1", "waiting-1", "slow-1", "dead-1", "unknown-1", "dead"} {
			term.run("inspect orders " + id)
		}

		term.SetStoreDown(true)
		term.note("The store is down.")
		term.run("inspect orders done-1")
	})
}

func TestInspectOfAnIDAsJSON(t *testing.T) {
	record(t, "inspect_ids_json", world.Options{}, func(term *terminal) {
		publishEachKind(term)
		for _, id := range []string{"done-1", "waiting-1", "dead-1", "unknown-1"} {
			term.run("inspect orders " + id + " --json")
			term.wait(time.Second)
		}
	})
}

func TestInspectAsksTheReplicaForRecordsInMemory(t *testing.T) {
	record(t, "inspect_memory", world.Options{Environ: []string{"DEDUP_STORE=memory"}}, func(term *terminal) {
		first := term.start("first")
		term.Publish("done-1")
		term.wait(time.Second)
		term.note("With DEDUP_STORE=memory, done-1 has succeeded.")
		term.run("inspect orders done-1")
		term.run("forget orders done-1")
		term.run("forget orders done-1 --done")

		first.Stop()
		term.note("The replica has stopped.")
		term.run("inspect orders done-1")
	})
}

func TestInspectSaysOnlyWhatAnEndedLeaseShows(t *testing.T) {
	world.Run(t, world.Options{Environ: []string{world.SharedStore}}, func(t *testing.T, w *world.World) {
		w.Script("order", world.Reply{Hang: true})
		killed := w.Start("killed")
		w.Publish("order")
		time.Sleep(10 * time.Second)
		killed.Kill()
		time.Sleep(5 * time.Minute)

		shown := w.Command("inspect", world.Queue, "order").Stdout
		must.Contain(t, shown, "Its lease and its request deadline have ended without a result")
		must.Omit(t, shown, "gone", "crashed")
	})
}
