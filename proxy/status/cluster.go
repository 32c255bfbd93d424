package status

import (
	"maps"
	"slices"
	"strings"

	"rabbitonce/proxy/broker/members"
)

// The conditions in this file follow from the loss of a node of the broker's cluster.

const lostConsumerRemedy = "Wait: if only the connection was lost, the broker returns them within 30 seconds. " +
	"If a node of a cluster was lost, bring it back."

// awaitsLostConsumer returns a notice if an ordered queue waits for the messages of its lost consumer.
func awaitsLostConsumer(s *Snapshot) *Notice {
	problem, isHeld := s.HeldBy["lost-consumer"]
	if !isHeld {
		return nil
	}

	return &Notice{
		What:      "the broker keeps the messages of a lost consumer",
		Meanwhile: "Later messages wait in the queue, which keeps the order.",
		Remedy:    lostConsumerRemedy + " Do not restart this replica meanwhile: that can break the order.",
		Said:      problem,
	}
}

// lostConsumerKeepsMessages returns a notice if messages of an unordered queue wait with its lost consumer.
func lostConsumerKeepsMessages(s *Snapshot) *Notice {
	if s.LostConsumer == "" {
		return nil
	}

	return &Notice{
		What: "the broker keeps the messages of a lost consumer",
		Meanwhile: "They return after the broker's timeout. " +
			"Other messages are processed, unless the queue has a single active consumer.",
		Remedy: lostConsumerRemedy,
		Said:   s.LostConsumer,
	}
}

// ownQueuesDown returns a notice if a wait queue or the dead-letter queue is down.
func ownQueuesDown(s *Snapshot) *Notice {
	if len(s.QueuesDown) == 0 {
		return nil
	}

	var outages []string
	for _, name := range slices.Sorted(maps.Keys(s.QueuesDown)) {
		outages = append(outages, name+": "+s.QueuesDown[name])
	}

	notice := &Notice{
		What:      "a wait queue is down",
		Meanwhile: "Its retries do not return until it is back, and are not counted. Other messages are processed.",
		Remedy:    members.DownRemedy.Capitalized() + ".",
		Said:      strings.Join(outages, "; "),
	}

	_, deadLettersDown := s.QueuesDown[s.DeadLetterQueue]
	switch {
	case deadLettersDown && len(outages) == 1:
		notice.What = "the dead-letter queue is down"
		notice.Meanwhile = "Its dead letters cannot be read or counted until it is back. Other messages are processed."
	case deadLettersDown:
		notice.What = "the dead-letter queue and a wait queue are down"
		notice.Meanwhile = "Until they are back, dead letters cannot be read, retries do not return, and neither is counted. " +
			"Other messages are processed."
	}
	return notice
}
