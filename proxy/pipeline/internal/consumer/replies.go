package consumer

import (
	"sync/atomic"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/internal/base/warning"
)

// ReplyWatch warns of callers that wait for a reply which the service has no way to publish.
type ReplyWatch struct {
	CanPublish bool // PUBLISH_TO is set
	Warnings   *warning.Board

	warned atomic.Bool
}

func (w *ReplyWatch) check(d *broker.Delivery) {
	if d.ReplyTo == "" || w.CanPublish || w.warned.Load() {
		return
	}

	// These frameworks set reply_to on every message, whether or not a caller waits.
	isCelery := d.Headers["task"] != nil
	isNServiceBus := d.Headers["NServiceBus.MessageId"] != nil
	if isCelery || isNServiceBus {
		return
	}

	w.warned.Store(true)
	w.Warnings.Warn("a message has reply_to, but publishing is off: its caller gets no reply from rabbitonce",
		"hint", "unless the service replies over its own connection, move such requests to a queue of their own, "+
			"or set PUBLISH_TO and reply through /publish (docs/publishing.md#replies)")
}
