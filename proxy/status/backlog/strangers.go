package backlog

import "time"

const (
	// otherConsumerDelay outlasts a deploy, in which the broker's count and the list of replicas can disagree.
	otherConsumerDelay = 3 * time.Minute
	// otherConsumerGoneDelay outlasts the row of a killed replica, which explains a consumer too many until it falls silent.
	otherConsumerGoneDelay = 3 * RoundInterval
)

// strangers finds the lasting consumers that are no replicas.
type strangers struct {
	since    time.Time // zero unless some are suspected or reported
	seenAt   time.Time
	reported int
}

// judge takes one round. The zero Peers stand for a round in which nothing is known.
func (s *strangers) judge(peers Peers) {
	count := peers.Unregistered
	if s.reported == 0 {
		count -= peers.CutOff
	}

	if count <= 0 {
		if s.reported == 0 || time.Since(s.seenAt) >= otherConsumerGoneDelay {
			*s = strangers{}
		}
		return
	}

	s.seenAt = time.Now()
	if s.since.IsZero() {
		s.since = s.seenAt
	}
	if time.Since(s.since) >= otherConsumerDelay && count > peers.Lingering {
		s.reported = count - peers.Lingering
	}
}

func (s *strangers) areSuspected() bool { return !s.since.IsZero() }

func (s *strangers) wereSeenTwice() bool { return s.seenAt.After(s.since) }
