package flow

// closedSignal returns a channel that is already closed.
func closedSignal() chan struct{} {
	signal := make(chan struct{})
	close(signal)
	return signal
}

// isClosed reports, without blocking, whether signal has been closed.
func isClosed(signal <-chan struct{}) bool {
	select {
	case <-signal:
		return true
	default:
		return false
	}
}

// closeOnce closes signal unless it is closed already. It must not be called concurrently for one channel.
func closeOnce(signal chan struct{}) {
	if !isClosed(signal) {
		close(signal)
	}
}
