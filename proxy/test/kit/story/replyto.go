package story

import (
	"fmt"
	"net/http"

	"rabbitonce/proxy/test/kit/world"
)

// ReplyQueue is where callers wait for replies.
const ReplyQueue = "replies.a"

// WithReplies lets replicas reply to [ReplyQueue].
var WithReplies = world.Options{Environ: []string{"REPLY_TO=replies.*", "FORWARD_STATUS_DONE=201,204,409"}}

// Receipt is an answer that becomes a reply.
var Receipt = world.Reply{Status: http.StatusCreated, Body: "receipt"}

// StartReplying starts a replica whose service answers with a receipt.
func StartReplying(w *world.World, settings ...string) *world.Replica {
	w.Declare(ReplyQueue, nil)
	w.Handle(world.Always(Receipt))
	return w.Start("first", settings...)
}

// CallWith publishes a request for each ID, which is also its correlation ID.
func CallWith(w *world.World, replyTo string, ids ...string) {
	for _, id := range ids {
		request := world.Message(id)
		request.ReplyTo = replyTo
		request.CorrelationId = id
		w.PublishTo(world.Queue, request)
	}
}

// AnsweredCalls returns the correlation IDs of the replies in [ReplyQueue].
func AnsweredCalls(w *world.World) (ids []string) {
	for _, reply := range w.Broker.Messages(ReplyQueue) {
		ids = append(ids, reply.Publishing.CorrelationId)
	}
	return ids
}

// WantCallsDone wants an empty queue, and no dead letter.
func WantCallsDone(w *world.World) {
	w.WantQueue(world.Queue, 0, 0)
	w.WantDeadLetters()
}

// WantReplies wants a count of replies with this result.
func WantReplies(r *world.Replica, result string, n float64) {
	r.WantMetric(fmt.Sprintf("rabbitonce_replies_total{result=%q}", result), n)
}
