package broker

// consumerWord is a reason why a queue is not consumed, for a person: the table in docs/operations.md, in short.
type consumerWord struct{ What, Remedy string }

// DescribeEndReason finds the words of a reason; one that is not known reads as endOther.
func DescribeEndReason(why string) consumerWord {
	for _, e := range EndReasons() {
		if e.String() == why {
			return e.words()
		}
	}
	return endOther.words()
}

func (e EndReason) words() consumerWord {
	return [...]consumerWord{
		endCancelled:        {"the broker ended the consumer", "Nothing, if the queue was moved or deleted on purpose. Otherwise look whether it is still there."},
		EndQueueMissing:     {"there is no such queue", "Create the queue, or correct QUEUES or the vhost in RABBITMQ_URL. RABBITMQ_DECLARE=true would declare it."},
		endQueueDown:        {"the broker's node that has the queue is down, or too few of its replicas are up", "Bring the broker's nodes back."},
		endStream:           {"the queue is a stream, which cannot be consumed message by message", "Replace it by a quorum or classic queue."},
		endExclusive:        {"another consumer has the queue for itself", "End the other consumer, or make it not exclusive."},
		endUndecodable:      {"a message at the head of the queue has headers that cannot be decoded", "Move that message elsewhere, then restart rabbitonce."},
		endAckTimeout:       {"a message was held for longer than the broker allows (consumer_timeout)", "Keep FORWARD_TIMEOUT and PREFETCH well below it, or raise it on the broker."},
		EndChannelClosed:    {"the broker closed the channel", "The broker's own words say why."},
		endConnectionClosed: {"the broker closed the connection: an operator did it, or it shuts down", "Nothing, if that was meant. Otherwise look at the broker."},
		endNetwork:          {"the connection to the broker was lost", "If it goes on: look at the network, the load balancer and the broker's log."},
		endUnreachable:      {"the broker cannot be reached", "Look whether RabbitMQ is up, then at the network, and at host and port in RABBITMQ_URL."},
		endTLS:              {"the certificates of the broker and of rabbitonce do not fit", "The error's own words name the variable to look at."},
		endLoginRefused:     {"the broker refuses the login", "Check RABBITMQ_USERNAME and RABBITMQ_PASSWORD, or RABBITMQ_URL. Files that they name are read again at the next try."},
		endVhostMissing:     {"the broker has no such vhost, or it is down", "Create it, or correct RABBITMQ_URL. A slash in its name is written %2F."},
		EndPermission:       {"the broker's user may not do what it has to", "Grant the permission that the broker's own words name."},
		endLimit:            {"a limit of the broker is reached: connections, channels or queues", "Raise the limit, or close what else uses it up."},
		endSettings:         {"a file that a setting names cannot be read, or holds nothing usable", "Restore the file. It is read again at each try."},
		EndServiceDown:      {"its service was away, and consuming begins again", "Nothing, if this is over in a few seconds."},
		EndPausedByOperator: {"somebody asked for it", "rabbitonce resume QUEUE lets it go on."},
		endOther:            {"consuming ended", "The broker's own words say why."},
	}[e]
}
