package pipeline

import (
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/pipeline/internal/consumer"
	"rabbitonce/proxy/pipeline/internal/delivery"
)

// replySender sends the replies of all queues. Package reply implements it.
type replySender interface {
	delivery.Replies
	// GiveWay frees the connections of the replies.
	GiveWay()
}

// replies returns the part that answers the queue's callers (REPLY_TO), or nil.
func (w *wiring) replies() delivery.Replies {
	if !w.cfg.ReplyTo.Enabled() {
		return nil
	}
	return w.shared.Replies
}

func (w *wiring) newReplyWatch() *consumer.ReplyWatch {
	canReply := w.cfg.ReplyTo.Enabled() || w.shared.Cfg.Publish.Enabled()
	return &consumer.ReplyWatch{CanReply: canReply, Warnings: w.warnings}
}

// preferToReplies gives these connections precedence over those of replies, at the broker's limit of connections.
func (w *wiring) preferToReplies(connections ...*broker.Broker) {
	if w.shared.Replies == nil {
		return
	}

	for _, connection := range connections {
		connection.FreeConnections = w.shared.Replies.GiveWay
	}
}
