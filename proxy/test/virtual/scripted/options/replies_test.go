package options

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

const replyFailed = "a reply failed"

func TestTheAnswerBecomesTheReply(t *testing.T) {
	world.Run(t, story.WithReplies.With(world.Fails500), func(_ *testing.T, w *world.World) {
		r := story.StartReplying(w)
		w.Script("a", world.Reply{Status: http.StatusInternalServerError, Body: "error"}, world.Reply{
			Status: http.StatusCreated,
			Body:   "receipt",
			Header: http.Header{
				"Content-Type":            {"application/json"},
				"Content-Encoding":        {"gzip"},
				"Rabbitmq-Type":           {"Receipt"},
				"Rabbitmq-Header-Tenant":  {"Z%C3%BCrich"},
				"Rabbitmq-Headers":        {`{"__TypeId__":"shop.Receipt"}`},
				"Rabbitmq-Correlation-Id": {"another"},
				"Set-Cookie":              {"session=secret"},
			},
		})

		story.CallWith(w, story.ReplyQueue, "a", "a")
		w.Publish("event")
		time.Sleep(time.Minute)

		replies := w.Broker.Messages(story.ReplyQueue)
		w.Want("replies", len(replies), 1)
		w.Want("reply", replies[0].Publishing, amqp.Publishing{
			CorrelationId:   "a",
			ContentType:     "application/json",
			ContentEncoding: "gzip",
			Type:            "Receipt",
			Headers:         amqp.Table{"tenant": "Zürich", "__TypeId__": "shop.Receipt"},
			DeliveryMode:    amqp.Persistent,
			Body:            []byte("receipt"),
		})
		story.WantReplies(r, "sent", 1)
		r.WantMetric("rabbitonce_replies_total", 1)
		w.WantLogged(0, "a message has reply_to")
		story.WantCallsDone(w)
	})
}

func TestObserveModeRepliesToAConflict(t *testing.T) {
	world.Run(t, story.WithReplies, func(_ *testing.T, w *world.World) {
		story.StartReplying(w, "DEDUP_MODE=observe")
		story.CallWith(w, story.ReplyQueue, "a")
		time.Sleep(time.Second)

		conflict := world.Message("a")
		conflict.Body = []byte("another question")
		conflict.ReplyTo = story.ReplyQueue
		conflict.CorrelationId = "second"
		w.PublishTo(world.Queue, conflict)
		time.Sleep(time.Minute)

		w.Want("replies", story.AnsweredCalls(w), []string{"a", "second"})
		w.WantQueue(world.DeadLetterQueue, 1, 0)
	})
}

func TestAReplyFollowsTheRecordAndPrecedesTheAck(t *testing.T) {
	world.Run(t, story.WithReplies, func(_ *testing.T, w *world.World) {
		story.StartReplying(w)
		story.CallWith(w, story.ReplyQueue, "first")
		time.Sleep(time.Second)

		w.Broker.SetAlarm(true)
		story.CallWith(w, story.ReplyQueue, "a")
		time.Sleep(100 * time.Millisecond)
		w.WantRecord("a", dedup.StateDone)
		w.WantQueue(world.Queue, 0, 1)

		w.Broker.SetAlarm(false)
		time.Sleep(10 * time.Millisecond)
		w.Want("replies", story.AnsweredCalls(w), []string{"first", "a"})
		story.WantCallsDone(w)
	})
}

func TestAFailedReplyCostsOnlyTheReply(t *testing.T) {
	const fullQueue = "replies.full"
	withHeader := func(name, value string) world.Reply {
		return world.Reply{Status: http.StatusCreated, Header: http.Header{name: {value}}}
	}

	for name, c := range map[string]struct {
		replyTo string
		answer  world.Reply
		result  string
	}{
		"204":                 {story.ReplyQueue, world.Reply{Status: http.StatusNoContent}, "no-content"},
		"an error as success": {story.ReplyQueue, world.Reply{Status: http.StatusConflict, Body: "exists"}, "no-content"},
		"204 to elsewhere":    {"payments", world.Reply{Status: http.StatusNoContent}, "no-content"},
		"a large body": {
			story.ReplyQueue, world.Reply{Status: http.StatusCreated, Body: strings.Repeat("x", forward.MaxKeptAnswer+1)}, "too-large",
		},
		"a malformed header":  {story.ReplyQueue, withHeader("Rabbitmq-Headers", "{"), "invalid"},
		"a long content type": {story.ReplyQueue, withHeader("Content-Type", strings.Repeat("x", 256)), "invalid"},
		"headers beyond a frame": {
			story.ReplyQueue, withHeader("Rabbitmq-Header-Large", strings.Repeat("x", 200<<10)), "invalid",
		},
		"the caller has gone": {"replies.gone", story.Receipt, "gone"},
		"not UTF-8":           {"replies.\xff", story.Receipt, "gone"},
		"a full queue":        {fullQueue, story.Receipt, "refused"},
	} {
		world.RunCase(t, name, story.WithReplies, func(_ *testing.T, w *world.World) {
			w.Declare(fullQueue, amqp.Table{"x-queue-type": "classic", "x-max-length": 0, "x-overflow": "reject-publish"})
			r := story.StartReplying(w)
			w.Script("a", c.answer)

			story.CallWith(w, c.replyTo, "a")
			story.CallWith(w, story.ReplyQueue, "b")
			time.Sleep(time.Second)

			w.Want("requests", len(w.Requests()), 2)
			story.WantCallsDone(w)
			w.Want("replies", story.AnsweredCalls(w), []string{"b"})
			story.WantReplies(r, c.result, 1)
			if c.result == "no-content" {
				w.WantLogged(0, replyFailed)
			} else {
				w.WantLogged(1, "reply", "id=a", "result="+c.result)
			}
		})
	}
}

func TestAReplyReachesNoQueueOutsideReplyTo(t *testing.T) {
	options := world.Options{Environ: []string{"QUEUES=orders,replies.in", "QUEUE_ORDERS_REPLY_TO=replies.*,orders*"}}

	world.Run(t, options, func(_ *testing.T, w *world.World) {
		forbidden := []string{"payments", "replies", "orders.dead", "orders.wait.7s", "orders.work", "replies.in.dead"}
		for _, queue := range forbidden {
			w.Declare(queue, nil)
		}
		r := story.StartReplying(w)

		var ids []string
		for _, queue := range append(forbidden, "orders", "replies.in") {
			ids = append(ids, "to "+queue)
			story.CallWith(w, queue, "to "+queue)
		}
		for _, name := range []string{"CC", "BCC"} {
			w.Script(name, world.Reply{Header: http.Header{"Rabbitmq-Headers": {`{"` + name + `":["payments"]}`}}})
			story.CallWith(w, story.ReplyQueue, name)
		}
		time.Sleep(time.Minute)

		story.WantReplies(r, "not-allowed", float64(len(ids)))
		story.WantReplies(r, "invalid", 2)
		w.Want("requests", len(w.Requests()), len(ids)+2)
		for _, queue := range w.Broker.Queues() {
			w.WantQueue(queue, 0, 0)
		}
	})
}

func TestABacklogPassesRepliesThatStall(t *testing.T) {
	stallLastConnection := func(w *world.World) {
		legs := w.Net.Legs("first", world.BrokerAddress)
		legs[len(legs)-1].Stall(true)
	}

	for name, stall := range map[string]func(*world.World){
		"an alarm":            func(w *world.World) { w.Broker.SetAlarm(true) },
		"a silent connection": stallLastConnection,
	} {
		world.RunCase(t, name, story.WithReplies, func(_ *testing.T, w *world.World) {
			const backlog = 1100 // more than may be unconfirmed
			r := story.StartReplying(w)
			time.Sleep(time.Second)
			story.CallWith(w, story.ReplyQueue, "first")
			time.Sleep(time.Second)

			stall(w)
			story.CallWith(w, story.ReplyQueue, world.IDs("call", backlog)...)
			time.Sleep(3 * time.Second)
			story.WantCallsDone(w)
			w.Want("requests", len(w.Requests()), 1+backlog)

			w.Broker.SetAlarm(false)
			time.Sleep(2 * time.Minute)
			r.WantMetric("rabbitonce_replies_total", 1+backlog)

			story.CallWith(w, story.ReplyQueue, "last")
			time.Sleep(time.Second)
			answered := story.AnsweredCalls(w)
			w.Want("the last reply", answered[len(answered)-1], "last")
		})
	}
}

func TestASlowReplyIsSentAfterItsAck(t *testing.T) {
	world.Run(t, story.WithReplies, func(_ *testing.T, w *world.World) {
		r := story.StartReplying(w)
		time.Sleep(time.Second)

		w.Net.Refuse(world.BrokerAddress, true)
		story.CallWith(w, story.ReplyQueue, "a")
		time.Sleep(2100 * time.Millisecond)
		story.WantCallsDone(w)

		w.Net.Refuse(world.BrokerAddress, false)
		r.Stop()
		w.Want("replies", story.AnsweredCalls(w), []string{"a"})
	})
}

func TestAReplyNeedsNoStore(t *testing.T) {
	world.Run(t, story.WithReplies, func(_ *testing.T, w *world.World) {
		story.StartReplying(w)
		w.Script("a", world.Reply{Status: http.StatusCreated, Delay: time.Second})
		story.CallWith(w, story.ReplyQueue, "a")
		w.AwaitRequest("a", 1)

		w.SetStoreDown(true)
		time.Sleep(5 * time.Second)
		w.Want("replies during the outage", story.AnsweredCalls(w), []string{"a"})

		w.SetStoreDown(false)
		time.Sleep(time.Minute)
		w.Want("replies", story.AnsweredCalls(w), []string{"a"})
		story.WantCallsDone(w)
	})
}

func TestARequestWithoutAClaimGetsItsReply(t *testing.T) {
	world.Run(t, story.WithReplies, func(_ *testing.T, w *world.World) {
		story.StartReplying(w, "DEDUP_ON_MISSING_ID=forward")

		w.PublishTo(world.Queue, amqp.Publishing{ReplyTo: story.ReplyQueue, CorrelationId: "1"})
		time.Sleep(time.Second)

		w.Want("replies", story.AnsweredCalls(w), []string{"1"})
		story.WantCallsDone(w)
	})
}

func TestASuccessThatALookupFindsHasNoReply(t *testing.T) {
	world.Run(t, story.WithReplies, func(_ *testing.T, w *world.World) {
		r := story.StartReplying(w, "FORWARD_ON_UNKNOWN=lookup", "FORWARD_LOOKUP_URL="+world.LookupURL)
		w.Script("a", world.Reply{Drop: true})
		w.ScriptLookup("a", world.Reply{Body: "found"})

		story.CallWith(w, story.ReplyQueue, "a")
		time.Sleep(5 * time.Minute)

		w.WantRecord("a", dedup.StateDone)
		w.WantQueue(story.ReplyQueue, 0, 0)
		story.WantReplies(r, "no-answer", 1)

		time.Sleep(5 * time.Minute)
		w.Want("notices afterwards", story.NoticesText(r), "")
	})
}

func TestAnOrderedQueueRepliesInOrder(t *testing.T) {
	world.Run(t, story.WithReplies.With(world.RetryUnknown), func(_ *testing.T, w *world.World) {
		story.StartReplying(w, "ORDERING=queue")
		ids := world.IDs("call", 30)

		story.CallWith(w, story.ReplyQueue, ids...)
		time.Sleep(5 * time.Second)

		w.Want("replies", story.AnsweredCalls(w), ids)
	})
}

func TestABacklogOfDirectRepliesIsAnswered(t *testing.T) {
	options := world.Options{
		Environ: []string{"REPLY_TO=amq.*", "FORWARD_STATUS_DONE=201", "FORWARD_CONCURRENCY=50", "PREFETCH=50"},
		Latency: func(int) func() time.Duration { return func() time.Duration { return 22 * time.Millisecond } },
	}

	for name, c := range map[string]struct {
		callers int
		within  time.Duration
	}{
		"one caller":             {1, 8 * time.Second},    // less than a round trip for each reply
		"a caller for each call": {400, 25 * time.Second}, // their probes take longer than an ack waits
	} {
		world.RunCase(t, name, options, func(_ *testing.T, w *world.World) {
			const calls = 400
			r := story.StartReplying(w)
			time.Sleep(5 * time.Second)

			for i, id := range world.IDs("call", calls) {
				address := fmt.Sprint("amq.rabbitmq.reply-to.", i%c.callers)
				if i < c.callers {
					w.Broker.AddRequester(address)
				}
				story.CallWith(w, address, id)
			}
			time.Sleep(c.within)
			story.WantReplies(r, "sent", calls)

			w.Broker.Delete("amq.rabbitmq.reply-to.0")
			time.Sleep(5 * time.Second)
			story.CallWith(w, "amq.rabbitmq.reply-to.0", "late")
			time.Sleep(time.Second)
			story.WantReplies(r, "gone", 1)
		})
	}
}

func TestTheNameOfDirectReplyToCoversItsCallers(t *testing.T) {
	world.Run(t, story.WithReplies, func(_ *testing.T, w *world.World) {
		const address = "amq.rabbitmq.reply-to.g1h2"
		w.Broker.AddRequester(address)
		r := story.StartReplying(w, "REPLY_TO=amq.rabbitmq.reply-to")

		story.CallWith(w, address, "a")
		story.CallWith(w, "amq.gen-1", "b")
		time.Sleep(5 * time.Second)

		story.WantReplies(r, "sent", 1)
		story.WantReplies(r, "not-allowed", 1)
		w.WantText("the hint", fmt.Sprint(w.Logged(replyFailed)), "add amq.* to REPLY_TO")
	})
}

func TestFailingRepliesAreShownUntilOneIsSent(t *testing.T) {
	world.Run(t, story.WithReplies, func(_ *testing.T, w *world.World) {
		r := story.StartReplying(w)
		story.CallWith(w, "replies.gone", "left")
		time.Sleep(5 * time.Second)
		w.Want("notices after a caller has gone", story.NoticesText(r), "")

		story.CallWith(w, "answers", "a")
		time.Sleep(10 * time.Minute)
		w.WantText("the page", story.NoticesText(r), "replies fail")
		w.WantText("check", w.Command("check").Stdout, "replies fail", "not-allowed", "REPLY_TO")

		story.CallWith(w, "answers", "b")
		time.Sleep(time.Second)
		story.CallWith(w, story.ReplyQueue, "c")
		time.Sleep(time.Minute)
		w.WantText("the page while some fail", story.NoticesText(r), "replies fail")

		time.Sleep(5 * time.Minute)
		w.Want("notices afterwards", story.NoticesText(r), "")
	})
}
