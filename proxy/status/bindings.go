package status

// bindingFails returns a notice if a binding of RABBITMQ_BIND fails, unless the notice of a missing queue explains that.
func bindingFails(s Snapshot) *Notice {
	if s.Bindings == nil || s.queueIsMissing() {
		return nil
	}

	return s.Bindings.ifDown(Notice{
		What: "a binding of RABBITMQ_BIND fails",
		Meanwhile: "If the binding does not exist, its messages never reach the queue: " +
			"the broker drops what it cannot route, and still confirms it. Messages in the queue are processed.",
		Remedy: "The broker's error names the cause: a missing exchange, or a permission. " +
			"rabbitonce tries again every second.",
	})
}
