package story

import (
	"slices"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/world"
)

// SingleActive has the arguments that an ordered queue needs.
var SingleActive = amqp.Table{"x-single-active-consumer": true}

// OrderedBy makes every retry wait longer than RETRY_HOLD: without an order it would go through a wait queue.
func OrderedBy(ordering string, arguments amqp.Table) world.Options {
	return world.Options{Arguments: arguments, Environ: []string{
		"ORDERING=" + ordering, "FORWARD_TIMEOUT=5s", "DEDUP_LEASE=5s", "RETRY_BACKOFF=1s", "RETRY_HOLD=200ms",
		"PREFETCH=12", "FORWARD_BRAKE_AFTER=0",
		world.RetryUnknown, // ORDERING refuses the default
	}}
}

// WantInOrder wants the requests of these IDs one at a time in this order, with those of one ID next to each other.
func WantInOrder(w *world.World, ids []string) {
	var order []string
	requests := w.Requests(ids...)
	for i, r := range requests {
		if order = append(order, r.ID); i > 0 && (requests[i-1].Ended.IsZero() || r.At.Before(requests[i-1].Ended)) {
			order = append(order, r.ID+" began during the request before it")
		}
	}
	w.Want("the order", slices.Compact(order), ids)
}
