package publish

import "rabbitonce/proxy/broker"

// priorityDelaysExpiry reports whether a message with a priority would make others overstay in a wait queue. The quorum queues
// of RabbitMQ 4.0 to 4.2 expire only the message that is next by priority. Earlier ones have no priorities, and later ones
// look at each priority. version is the broker's VersionNumber.
func priorityDelaysExpiry(to broker.Destination, version int) bool {
	return to.Arguments["x-message-ttl"] != nil && version >= 400 && version <= 402
}
