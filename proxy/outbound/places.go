package outbound

import "time"

// idleTime is how often a channel looks whether it has been used. One that has not is closed.
const idleTime = time.Minute

// places keeps the channels of a connection within the broker's channel_max. It is safe for concurrent use.
type places struct {
	taken  chan struct{}      // one token for each open channel
	wanted chan chan struct{} // an idle channel receives from it, closes, and then closes what it received
}

func newPlaces(channelMax int) places {
	return places{taken: make(chan struct{}, channelMax), wanted: make(chan chan struct{})}
}

// take gets a free place, or else that of an idle channel. It reports false if all channels stay busy for the whole timeout.
func (p places) take(timeout time.Duration) bool {
	select {
	case p.taken <- struct{}{}:
		return true
	default:
	}
	handedOver := make(chan struct{})
	select {
	case p.taken <- struct{}{}:
	case p.wanted <- handedOver:
		<-handedOver
	case <-time.After(timeout):
		return false
	}
	return true
}

// leave gives the place of a closed channel to its successor. Without one the place becomes free.
func (p places) leave(successor chan struct{}) {
	if successor != nil {
		close(successor)
	} else {
		<-p.taken
	}
}

// full is the result of a request whose channel got no place.
func (p places) full() *Failure {
	return Failf(NoRoom, "not sent: all %d channels that the broker's channel_max allows are busy with other exchanges or queues: "+
		"raise channel_max, or publish through fewer exchanges", cap(p.taken))
}
