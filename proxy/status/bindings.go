package status

import "strings"

// bindingFails returns a notice if a binding of RABBITMQ_BIND fails, unless the notice of a missing queue explains that.
func bindingFails(s *Snapshot) *Notice {
	if s.Bindings == nil || s.queueIsMissing() {
		return nil
	}

	return s.Bindings.ifDown(Notice{
		What: "a binding of RABBITMQ_BIND fails",
		Meanwhile: "If the binding does not exist, its messages never reach the queue: " +
			"the broker drops what it cannot route, and still confirms it. Messages in the queue are processed.",
		Remedy: "The broker's error names the cause: a missing exchange, a permission, or a cluster without a majority. " +
			"rabbitonce tries again every second.",
	})
}

// bindingIsWrong returns a notice if the key of a binding is evidently a mistake.
func bindingIsWrong(s *Snapshot) *Notice {
	if len(s.WrongBindings) == 0 {
		return nil
	}

	return &Notice{
		What:      "a binding of RABBITMQ_BIND seems to match no message",
		Meanwhile: "The broker drops what it cannot route, and still confirms it. Messages in the queue are processed.",
		Remedy:    "Correct RABBITMQ_BIND and restart. Then publish the missed messages again.",
		Said:      strings.Join(s.WrongBindings, "; "),
	}
}

// retriesAreUnrouted returns a notice if the team's dead-letter exchange lacks a binding that no replica makes up for.
func retriesAreUnrouted(s *Snapshot) *Notice {
	if s.DroppedRetries == nil {
		return nil
	}

	return &Notice{
		What:      "the dead-letter exchange drops retried messages",
		Meanwhile: "A message that has waited for a retry can be lost if the broker dead-letters it. Messages in the queue are processed.",
		Remedy:    s.DroppedRetries.Remedy.Capitalized(),
		Said:      s.DroppedRetries.What,
	}
}
