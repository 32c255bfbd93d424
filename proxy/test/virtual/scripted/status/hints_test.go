package status

import (
	"fmt"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/dedup"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

func TestAnErrorPageIsShownByItsTitle(t *testing.T) {
	story.RunUnbraked(t, nil, func(w *world.World, r *world.Replica) {
		for i, c := range [][2]string{
			{"<html>\r\n<head><title>413 Request Entity Too Large</title></head>\r\n<body>", "413 Request Entity Too Large"},
			{"\n<!doctype html>\n<html lang=\"en\">\n<head>\n  <title>KeyError\n          at /a&#x27;s</title>\n<style>", "KeyError at /a's"},
			{"<!DOCTYPE html>\n<html>\n<head>\n<title>Error</title>\n</head>\n<body>\n<pre>Cannot POST /x</pre>\n</body>", "Error Cannot POST /x"},
			{"<br />\n<b>Fatal error</b>: no memory<style>p {", "Fatal error: no memory"},
			{"<error>no such order</error>\n", "<error>no such order</error>"},
		} {
			w.Script(fmt.Sprint("m", i), world.Reply{Status: 422, Body: c[0]})
			story.Deliver(w, world.Message(fmt.Sprint("m", i)))
			r.WantAdmin("GET /queues/orders/messages", 200, `"response": "`+c[1]+`"`)
		}
	})
}

func TestARefusedHostNameIsAmongTheHints(t *testing.T) {
	django := func(r world.Request) world.Reply {
		if r.Header.Get("Host") != "shop.example.com" {
			return world.Reply{Status: 400}
		}
		return world.Reply{}
	}
	for name, settings := range map[string][]string{"messages": nil, "health check": {"FORWARD_HEALTH_PATH=/healthz"}} {
		world.RunCase(t, name, world.Options{Environ: settings}, func(_ *testing.T, w *world.World) {
			w.Handle(django)
			w.HandleGet(django)
			first := w.Start("first")
			w.Publish(world.IDs("m", 40)...)
			time.Sleep(time.Minute)
			w.WantText("the log", fmt.Sprint(w.Logs()), "ALLOWED_HOSTS", "set Host in FORWARD_HEADERS")
			first.Stop()
			w.Start("second", "FORWARD_HEADERS=Host: shop.example.com")
			story.Deliver(w, world.Message("after"))
			w.WantRecord("after", dedup.StateDone)
		})
	}
}

func TestASkippedDeferralOfRebusIsPointedOut(t *testing.T) {
	const warning, remedy = "a message that Rebus deferred was skipped", "DEDUP_ID_FROM=message-id+header:rbs2-defer-count,message-id"
	deferred := func(times string) amqp.Publishing {
		return amqp.Publishing{MessageId: "a", Headers: amqp.Table{"rbs2-defer-count": times}}
	}
	run := func(w *world.World) {
		for _, m := range []amqp.Publishing{{MessageId: "a"}, {MessageId: "a"}, deferred("1"), deferred("2"), deferred("2")} {
			story.Deliver(w, m)
		}
	}
	t.Run("by default", func(t *testing.T) {
		story.RunUnbraked(t, nil, func(w *world.World, _ *world.Replica) {
			run(w)
			w.WantLogged(1, warning, "level=WARN", "id=a")
			w.WantText("the hint", fmt.Sprint(w.Logged(warning)), remedy)
		})
	})
	t.Run("after the remedy", func(t *testing.T) {
		story.RunUnbraked(t, []string{remedy}, func(w *world.World, _ *world.Replica) {
			run(w)
			story.WantKeys(w, "a", "a+1", "a+2")
			w.WantLogged(0, warning)
		})
	})
}

func TestTheLogNamesADeadLetterAsTheNextStep(t *testing.T) {
	story.RunUnbraked(t, nil, func(w *world.World, _ *world.Replica) {
		w.Script("a", world.Reply{Drop: true})
		story.Deliver(w, world.Message("a"))
		w.WantLogged(1, "the outcome of a request is unknown", "next=dead-letter")
	})
}

func TestAWholeEnvelopeOfMassTransitIsPointedOut(t *testing.T) {
	const envelopeType = "application/vnd.masstransit+json"

	for setting, warnings := range map[string]int{
		"FORWARD_BODY=raw": 1,
		"FORWARD_HEADERS=Content-Type: application/json": 1,
		"FORWARD_BODY=json:/message":                     0,
		"FORWARD_HEADERS=Content-Type: " + envelopeType:  0,
	} {
		world.RunCase(t, setting, world.Options{}, func(_ *testing.T, w *world.World) {
			r := w.Start("first", setting)
			for _, id := range []string{"a", "b"} {
				story.Deliver(w, amqp.Publishing{MessageId: id, ContentType: envelopeType, Body: []byte(`{"message": {"amount": 1}}`)})
			}

			w.WantLogged(warnings, "MassTransit's envelope is sent whole")
			w.Want("standing warnings", len(r.Status().Queues[0].SetupWarnings), warnings)
			r.WantAdmin("GET /queues/orders/messages", 200, `"notices": []`)
		})
	}
}

func TestAServiceThatFailsItsHealthCheckIsCalledUnhealthy(t *testing.T) {
	options := world.Options{Environ: []string{"FORWARD_HEALTH_PATH=/health"}}

	world.Run(t, options, func(_ *testing.T, w *world.World) {
		running := w.Start("running")
		story.Deliver(w, world.Message("before"))

		w.Handle(func(world.Request) world.Reply { return world.Reply{Status: 500} })
		w.HandleGet(func(world.Request) world.Reply { return world.Reply{Status: 503} })
		starting := w.Start("starting")
		w.Publish(world.IDs("m", 10)...)
		time.Sleep(time.Minute)

		for _, r := range []*world.Replica{running, starting} {
			r.WantAdmin("GET /queues/orders/messages", 200, "the service is unhealthy")
		}
	})
}
