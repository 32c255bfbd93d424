package consumer

import (
	"log/slog"
	"sync"
	"sync/atomic"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/internal/base/logthrottle"
	"rabbitonce/proxy/internal/base/warning"
	"rabbitonce/proxy/internal/rabbit/firstkey"
)

// maxReplacedRoutes limits the routes that a KeyWatch remembers, because keys can contain IDs.
const maxReplacedRoutes = 100

const copiedHeadersHint = "a retry keeps its first key, but a new event then gets a wrong key, and can be skipped as a duplicate. " +
	"Publish new events without the headers x-death and x-rabbitonce-* of their cause"

// route is the exchange and key with which the broker has delivered a message.
type route struct{ exchange, key string }

// KeyWatch reports routing keys that headers have replaced. No header tells a message from a team's retry loop from a new
// event that has copied its headers. But if fresh messages use the same route, that route is probably no loop's.
type KeyWatch struct {
	Queue    string
	Log      *slog.Logger
	Warnings *warning.Board

	replaced sync.Map // a set of routes
	count    atomic.Int32
	throttle logthrottle.Throttle
}

// check looks at a restored delivery.
func (w *KeyWatch) check(delivered route, d *broker.Delivery) {
	if !firstkey.MayNameEvent(w.Queue, delivered.exchange, delivered.key) {
		return
	}

	first, rerouted := firstkey.Of(d)
	if first != delivered.key {
		w.logReplacement(delivered, first, d.MessageId)
		return
	}

	if w.count.Load() == 0 || rerouted {
		return
	}
	if _, wasReplaced := w.replaced.Load(delivered); wasReplaced {
		w.Warnings.Warn("new events seem to copy the headers of a retried message",
			"delivered_key", delivered.key, "hint", copiedHeadersHint)
	}
}

// logReplacement logs the first replacement on each route, and some of the later ones.
func (w *KeyWatch) logReplacement(delivered route, first, messageID string) {
	// A message from the default exchange has no key that could mislead, and its loop may well use the queue's one binding.
	isNewRoute := first != "" && w.remember(delivered)

	if suppressed, admitted := w.throttle.Admit(); admitted || isNewRoute {
		w.Log.Info("a routing key was replaced by the first one in the message's headers",
			"message_id", messageID, "delivered_key", delivered.key, "routing_key", first,
			"hint", copiedHeadersHint, "suppressed", suppressed)
	}
}

func (w *KeyWatch) remember(delivered route) (added bool) {
	if w.count.Load() >= maxReplacedRoutes {
		return false
	}

	_, known := w.replaced.LoadOrStore(delivered, true)
	if !known {
		w.count.Add(1)
	}
	return !known
}
