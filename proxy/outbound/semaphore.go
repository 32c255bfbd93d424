package outbound

import "time"

// channelSemaphore keeps the channels of a connection within the broker's channel_max. Each open channel holds a
// permit. It is safe for concurrent use.
type channelSemaphore struct {
	taken     chan struct{} // one token for each permit in use
	handovers chan handover // idle channels listen here
}

// handover asks an idle channel for its permit. That channel closes itself, and then closes the handover.
type handover chan struct{}

func newChannelSemaphore(channelMax int) channelSemaphore {
	return channelSemaphore{
		taken:     make(chan struct{}, channelMax),
		handovers: make(chan handover),
	}
}

// acquire takes a free permit, or else the permit of an idle channel. It reports false if all channels stay busy for
// the whole timeout.
func (s channelSemaphore) acquire(timeout time.Duration) bool {
	// Prefer a free permit to closing an idle channel.
	select {
	case s.taken <- struct{}{}:
		return true
	default:
	}

	handedOver := make(handover)
	select {
	case s.taken <- struct{}{}:
		return true
	case s.handovers <- handedOver:
		<-handedOver // wait until the idle channel has closed
		return true
	case <-time.After(timeout):
		return false
	}
}

// release passes the permit of a closed channel to the channel that asked for it. If successor is nil, the permit
// becomes free.
func (s channelSemaphore) release(successor handover) {
	if successor != nil {
		close(successor)
		return
	}
	<-s.taken
}

// exhaustedFailure returns the result of a request whose channel got no permit.
func (s channelSemaphore) exhaustedFailure() *Failure {
	return Failf(NoRoom,
		"not sent: all %d channels that the broker's channel_max allows are busy with other exchanges or queues: "+
			"raise channel_max, or publish through fewer exchanges", cap(s.taken))
}
