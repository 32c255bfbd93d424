package commands

import (
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/world"
)

func TestRemediesNameTheSettingsFile(t *testing.T) {
	record(t, "remedies", soundSetup(), func(term *terminal) {
		file := filepath.Join(term.tempDir(), "shop.env")
		must.Succeed(t, os.WriteFile(file, []byte("LOG_LEVEL=info\n"), 0o600))
		term.mask(`\d+s ago`, "<seconds> ago")

		term.Script("order-1", world.Reply{Delay: 30 * time.Second})
		term.start("first")
		term.Publish("order-1")
		term.wait(time.Second)
		term.note("The service works on order-1 for 30 seconds.")
		term.follow(term.run("drain --timeout 5s --env-file "+file), "To resume them:")

		term.note("The replica gets a pause of its own, besides that of all replicas.")
		term.run("pause orders")
		paused := term.run("pause orders --all-replicas --env-file " + file)
		term.wait(30 * time.Second)
		resumed := term.follow(paused, "To end the pause:")
		term.follow(resumed, "run this beside it:")
	})
}

func TestTheSummaryOfRedriveNamesTheSettingsFile(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		file := filepath.Join(t.TempDir(), "shop.env")
		must.Succeed(t, os.WriteFile(file, []byte("LOG_LEVEL=info\n"), 0o600))

		dead := world.Message("order-1")
		dead.Headers = amqp.Table{"x-death": []any{amqp.Table{"queue": world.Queue, "reason": "rejected", "time": time.Now()}}}
		w.Declare(world.DeadLetterQueue, nil)
		w.PublishTo(world.DeadLetterQueue, dead)

		summary := w.Command("redrive", world.Queue, "--env-file", file).Stdout
		must.Contain(t, summary, "this says why: rabbitonce --env-file "+file+" inspect orders ID")
	})
}

func TestCheckOfAWrongToken(t *testing.T) {
	record(t, "check_wrong_token", soundSetup(), func(term *terminal) {
		term.HandleGet(world.Always(world.Reply{Status: http.StatusUnauthorized}))
		term.run("FORWARD_HEALTH_PATH=/health FORWARD_HEALTH_STATUS=204 check")
	})
}

func TestCheckBesideAnotherConsumer(t *testing.T) {
	world.Run(t, soundSetup(), func(t *testing.T, w *world.World) {
		const advice = "consumers other than rabbitonce"

		w.Start("own", world.SharedStore)
		time.Sleep(10 * time.Second)
		must.Omit(t, w.Command("check").Stdout, advice)

		w.Start("stranger", world.SharedStore, "DEDUP_PREFIX=other")
		time.Sleep(10 * time.Second)
		must.Contain(t, w.Command("check").Stdout, advice, "unless you are migrating")
	})
}

func TestListsLeaveOutTheAdviceOnAConflict(t *testing.T) {
	world.Run(t, world.Options{Environ: []string{world.SharedStore}}, func(t *testing.T, w *world.World) {
		w.Start("first")
		for _, body := range []string{"one", "another"} {
			w.Broker.Publish(world.Queue, "order-1", []byte(body), func() {})
			time.Sleep(5 * time.Second)
		}

		for _, action := range []string{"groups", "list"} {
			listed := w.Command("dead-letters", action, world.Queue).Stdout
			must.Contain(t, listed, "already used with a different body")
			must.Omit(t, listed, "If both are the same event")
		}
	})
}
