package claims

import (
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/status"
	"rabbitonce/proxy/test/kit/fakebroker"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

const (
	secondBroker   = "second-broker:5672"
	onSecondBroker = "RABBITMQ_URL=amqp://guest:guest@" + secondBroker + "/"
	keptConsumer   = "QUEUE_ORDERS_DEDUP_CONSUMER=//orders"
	changedID      = "DEDUP_ID_FROM=json:/eventId,message-id"
)

// serveAnotherBroker leads new connections to an address to a new broker, which has the default queue.
func serveAnotherBroker(t *testing.T, w *world.World, address string) *fakebroker.Broker {
	other := fakebroker.New(fakebroker.Options{})
	t.Cleanup(other.Close)

	must.Succeed(t, other.Declare(world.Queue, amqp.Table{"x-queue-type": "quorum"}))
	w.Net.Serve(address, other.Serve)
	return other
}

// severityOfNotice returns SeverityOK if the replica does not show the notice.
func severityOfNotice(r *world.Replica, name string) status.Severity {
	_, queues := r.Snapshots()

	for _, notice := range queues[0].Notices() {
		if notice.Name == name {
			return notice.Severity
		}
	}
	return status.SeverityOK
}

func TestABrokerWhoseNameHasMovedWarnsUntilTheRestart(t *testing.T) {
	for name, options := range map[string]world.Options{
		"defaults":               {},
		"with DEDUP_CONSUMER":    {Environ: []string{keptConsumer}},
		"single active consumer": story.WithSingleActiveConsumer(),
	} {
		world.RunCase(t, name, options, func(t *testing.T, w *world.World) {
			r := w.Start("first")
			time.Sleep(65 * time.Second)

			serveAnotherBroker(t, w, world.BrokerAddress).Send("", world.Queue, world.Message("a"))
			time.Sleep(3 * time.Minute)
			w.Want("after the move", severityOfNotice(r, "other-broker"), status.SeverityWarning)
			w.WantText("check", r.Command("check").Stdout, "whether RABBITMQ_URL now leads to another broker")

			r.Stop()
			r = r.StartAgain()
			time.Sleep(3 * time.Minute)
			w.Want("after the restart", severityOfNotice(r, "other-broker"), status.SeverityOK)
			w.WantOnce("a")
		})
	}
}

func TestTwoBrokersOnOneStoreWarnUntilARemedyIsFollowed(t *testing.T) {
	for remedy, want := range map[string]status.Severity{"DEDUP_PREFIX=staging": status.SeverityOK, keptConsumer: status.SeverityInfo} {
		world.RunCase(t, remedy, world.Options{}, func(t *testing.T, w *world.World) {
			serveAnotherBroker(t, w, secondBroker)
			first := w.Start("first")
			time.Sleep(5 * time.Second)
			second := w.Start("second", onSecondBroker)

			time.Sleep(3 * time.Minute)
			w.Want("the first", severityOfNotice(first, "other-broker"), status.SeverityWarning)
			w.Want("the second", severityOfNotice(second, "other-broker"), status.SeverityWarning)
			w.WantText("the remedy", first.Command("inspect", world.Queue).Stdout, keptConsumer+" ", "DEDUP_PREFIX")

			w.Publish("a")
			time.Sleep(time.Second)
			w.WantOnce("a")

			second.Stop()
			second = second.StartAgain(onSecondBroker, remedy)
			time.Sleep(4 * time.Minute)
			w.Want("the first, afterwards", severityOfNotice(first, "other-broker"), want)
			w.Want("the second, afterwards", severityOfNotice(second, "other-broker"), want)
		})
	}
}

func TestTheWarningOfAnotherBrokerOutlastsOnlyAShortGapInTheCounts(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		serveAnotherBroker(t, w, secondBroker)
		r := w.Start("first")
		w.Start("second", onSecondBroker)
		time.Sleep(220 * time.Second)

		w.Net.Refuse(world.BrokerAddress, true)
		time.Sleep(time.Minute)
		w.Want("after one refusal", severityOfNotice(r, "other-broker"), status.SeverityWarning)

		time.Sleep(2 * time.Minute)
		w.Want("after three", severityOfNotice(r, "other-broker"), status.SeverityOK)
	})
}

func TestTroubleOnOneBrokerIsNotTakenForAnotherBroker(t *testing.T) {
	for name, trouble := range map[string]func(*world.World, *world.Replica){
		"a killed replica": func(_ *world.World, peer *world.Replica) { peer.Kill() },
		"a paused replica": func(_ *world.World, peer *world.Replica) { peer.SetPaused(true) },
		"a braked replica": func(w *world.World, peer *world.Replica) { story.BreakServiceOf(w, peer.Name) },
		"no store":         func(w *world.World, _ *world.Replica) { w.SetStoreDown(true) },
		"no service":       func(w *world.World, _ *world.Replica) { w.SetDown(world.ServiceAddress, true) },
		"no broker":        func(w *world.World, _ *world.Replica) { w.SetDown(world.BrokerAddress, true) },
		"counts that hang": func(w *world.World, _ *world.Replica) { w.Broker.HangCounts(world.Queue, true) },

		"new connections reach a node that is cut off": func(w *world.World, _ *world.Replica) {
			node := w.Broker.NewNode()
			node.CutOff(story.Partitions["follower"])
			w.Net.Serve(world.BrokerAddress, node.Serve)
		},
	} {
		world.RunCase(t, name, world.Options{}, func(_ *testing.T, w *world.World) {
			w.Start("first")
			peer := w.Start("second")
			time.Sleep(55 * time.Second)

			trouble(w, peer)
			w.Publish(world.IDs("order", 20)...)
			time.Sleep(200 * time.Second)
			w.WantLogged(0, "", "notice=other-broker")
		})
	}
}

func TestIdleQueuesAreCountedOnOneNewConnectionAMinute(t *testing.T) {
	settings := []string{
		"QUEUES=" + strings.Join(world.IDs("queue", 12), ","),
		"DEADLETTER_MODE=reject", world.RetryUnknown, // no dead letters to count
	}

	world.Run(t, world.Options{Environ: settings}, func(_ *testing.T, w *world.World) {
		logins := story.WatchCountingLogins(w)
		w.Start("first")
		time.Sleep(45 * time.Second)
		logins.Store(0)

		time.Sleep(3 * time.Minute)
		w.Want("connections", logins.Load(), int32(3))
	})
}

func TestARefusedCountCausesNoWarning(t *testing.T) {
	world.Run(t, story.WithConnectionLimit(1, world.SharedStore), func(_ *testing.T, w *world.World) {
		r := w.Start("first")
		time.Sleep(5 * time.Second)
		atStart := story.WarningsIn(w)

		time.Sleep(5 * time.Minute)
		w.Want("warnings", story.WarningsIn(w), atStart)
		w.Want("notices", story.NoticesFrom(r, status.SeverityInfo), "")
		r.WantMetric("rabbitonce_queue_ready", 0)
	})
}

func TestAQuickRolloutOfAnotherIDWarnsFor15Minutes(t *testing.T) {
	world.Run(t, world.Options{}, func(_ *testing.T, w *world.World) {
		old := w.Start("old")
		time.Sleep(time.Minute)

		next := w.Start("next", changedID)
		time.Sleep(time.Second)
		old.Stop()
		w.Want("at once", severityOfNotice(next, "other-id"), status.SeverityWarning)

		time.Sleep(14 * time.Minute)
		w.Want("after 14 minutes", severityOfNotice(next, "other-id"), status.SeverityWarning)

		time.Sleep(time.Minute)
		w.Want("after 15 minutes", severityOfNotice(next, "other-id"), status.SeverityOK)
	})
}

func TestIDsAreComparedWithoutACountOfTheBroker(t *testing.T) {
	world.Run(t, story.WithConnectionLimit(2), func(_ *testing.T, w *world.World) {
		first := w.Start("first")
		second := w.Start("second", changedID)

		time.Sleep(100 * time.Second)
		w.Want("the first", severityOfNotice(first, "other-id"), status.SeverityWarning)
		w.Want("the second", severityOfNotice(second, "other-id"), status.SeverityWarning)
	})
}

func TestCheckWarnsOfAnotherIDBeforeTheRollout(t *testing.T) {
	world.Run(t, world.Options{}, func(_ *testing.T, w *world.World) {
		warns := func(setting string) bool {
			result := w.StartCommand(world.Call{Args: []string{"check"}, Environ: []string{setting}}).Wait()
			return strings.Contains(result.Stdout, "a running replica has another DEDUP_ID_FROM")
		}

		w.Start("old")
		time.Sleep(time.Minute)
		w.Want("of another first place", warns(changedID), true)
		w.Want("of a further place", warns("DEDUP_ID_FROM=message-id,json:/eventId"), false)

		w.Command("pause", world.Queue, "--all-replicas", "--wait")
		w.Want("during a pause", warns(changedID), false)
	})
}
