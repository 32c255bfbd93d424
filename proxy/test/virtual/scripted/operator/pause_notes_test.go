package operator

import (
	"net/http"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

func TestPauseAndDrainWarnOfATTL(t *testing.T) {
	world.Run(t, world.Options{Arguments: amqp.Table{"x-message-ttl": int64(4000)}}, func(t *testing.T, w *world.World) {
		r := w.Start("first")
		time.Sleep(time.Second)

		r.WantAdmin("POST /drain", http.StatusOK, `"notes"`, "queue orders: the queue orders was declared with x-message-ttl 4000")
		must.Contain(t, r.Queues[0].PauseNotes()[0], "the broker deletes a message that waits for 4s")
	})
}

func TestPauseAndDrainReportRecentTimeouts(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		w.Script("slow", world.Reply{Delay: 8 * time.Second})
		r := w.Start("first", "FORWARD_TIMEOUT=2s")
		w.Publish("slow")
		time.Sleep(time.Second)

		r.WantAdmin(story.PauseAndWait, http.StatusOK, "1 recent request(s) timed out", "may still be running")
		r.WantAdmin("POST /drain", http.StatusOK, "1 recent request(s) timed out")

		time.Sleep(6 * time.Minute)
		must.Omit(t, r.Admin("POST /drain").Body, `"notes"`)
	})
}

func TestAPauseOfOneReplicaSaysWhatContinues(t *testing.T) {
	world.Run(t, world.Options{Environ: []string{"RETRY_MAX_AGE=1h"}}, func(t *testing.T, w *world.World) {
		first := w.Start("first")
		second := w.Start("second")
		time.Sleep(5 * time.Second)

		first.WantAdmin(story.PauseAndWait, http.StatusOK, "this replica only, until it restarts; 1 other replica(s) continue",
			"RETRY_MAX_AGE and DEDUP_RETENTION keep running. By 2000-01-01T01:00:05Z")

		time.Sleep(5 * time.Second)
		must.Omit(t, second.Admin(story.PauseRequest).Body, "other replica(s)")
	})
}

func TestTheTimeoutsOfAKilledReplicaAreNotCalledRunning(t *testing.T) {
	world.Run(t, world.Options{Environ: []string{world.SharedStore}}, func(t *testing.T, w *world.World) {
		w.Script("slow", world.Reply{Hang: true})
		killed := w.Start("killed")
		story.PublishThenWait(w, 90*time.Second, "slow")
		must.Contain(t, w.Command("replicas").Stdout, "may still be running")

		killed.Kill()
		time.Sleep(time.Minute)
		report := w.Command("replicas").Stdout
		must.Contain(t, report, "silent")
		must.Omit(t, report, "may still be running")
	})
}
