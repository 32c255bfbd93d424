package backlog

import (
	"slices"
	"time"
)

// otherBrokerAfter outlasts the row of a killed replica, and the heartbeats of a dead connection.
const otherBrokerAfter = 3 * RoundInterval

// Standbys says whether the broker's count of consumers includes those that stand by.
type Standbys uint8

const (
	StandbysUnknown Standbys = iota
	StandbysCounted
	StandbysHidden // a quorum queue with a single active consumer
)

// mayBeLeftOutOf reports whether standbys can explain a count that is too low.
func (s Standbys) mayBeLeftOutOf(counted int) bool {
	switch s {
	case StandbysCounted:
		return false
	case StandbysHidden: // the count can include a cancelled consumer that still holds messages
		return counted > 0
	default:
		return counted == 1
	}
}

// shortfall finds replicas that consume, but that a new connection to the broker does not count.
//
// It finds none if consumers of another program make up the number, or if hidden standbys can explain it. Nor does it
// without a count: the broker refuses the connection, or the queue there is missing, or has neither a message nor a
// consumer. Replicas that share a DEDUP_CONSUMER, but have another vhost or queue name, are not compared.
type shortfall struct {
	suspects    []string // until it is confirmed, only the replicas that have consumed in every round of it
	since       time.Time
	seenAt      time.Time
	isConfirmed bool
}

// judge takes a round's count, and the replicas that it should include.
func (s *shortfall) judge(counted int, subscribed []string, standbys Standbys) {
	if s.isSuspected() {
		s.suspects = slices.DeleteFunc(s.suspects, func(id string) bool { return !slices.Contains(subscribed, id) })
	} else {
		s.suspects = subscribed
	}

	if counted >= len(s.suspects) || standbys.mayBeLeftOutOf(counted) {
		*s = shortfall{}
		return
	}

	s.seenAt = time.Now()
	if !s.hasBegun() {
		s.since = s.seenAt
	}
	s.isConfirmed = time.Since(s.since) >= otherBrokerAfter
}

// skip takes a round in which the broker or the store gave no answer.
func (s *shortfall) skip() {
	if !s.isConfirmed || time.Since(s.seenAt) >= longestGap {
		*s = shortfall{}
	}
}

func (s *shortfall) hasBegun() bool { return !s.since.IsZero() }

func (s *shortfall) isSuspected() bool { return s.hasBegun() && !s.isConfirmed }
