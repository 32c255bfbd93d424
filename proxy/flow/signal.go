package flow

import "rabbitonce/proxy/wait"

// closedSignal returns a channel that is already closed.
func closedSignal() chan struct{} {
	signal := make(chan struct{})
	close(signal)
	return signal
}

// closeOnce closes signal unless it is closed already. It must not be called concurrently for one channel.
func closeOnce(signal chan struct{}) {
	if !wait.IsClosed(signal) {
		close(signal)
	}
}
