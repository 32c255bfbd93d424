package backlog

import "time"

const (
	// recently covers two rounds, so that no other replica misses a movement between two of its own rounds.
	recently = RoundInterval * 3 / 2
	// longRequest is the age from which a request counts as work in progress. A shorter one is judged by its outcome.
	longRequest = time.Minute
	// repeatedTimeouts is the number of rounds with unknown outcomes, and without any answer, that is no longer an accident.
	repeatedTimeouts = 2
)

// Activity is what this replica does with a queue.
type Activity struct {
	// Totals since the start:
	Settled    uint64 // deliveries that were not requeued
	Throughput uint64 // like Settled, but a job counts only at its end
	Succeeded  uint64
	Failed     uint64 // requests, including Unknown
	Unknown    uint64
	Answered   uint64 // rises with each clear answer of the service, and with each skipped duplicate

	Consumers     int  // at the broker
	Subscribed    bool // it consumes, so its broker must count it
	Standbys      Standbys
	Paused        bool
	HoldsMessages bool
	RunsJobs      bool
	OldestRequest time.Duration // of those in flight
	RetryBlocks   bool          // under ORDERING, a failed message waits for its retry
}

// Work is what one or more replicas achieve.
type Work struct {
	Rate          float64 // messages per second during the backlog
	Moved         bool    // recently
	HoldsMessages bool
}

// Plus returns the work of both.
func (w Work) Plus(other Work) Work {
	return Work{
		Rate:          w.Rate + other.Rate,
		Moved:         w.Moved || other.Moved,
		HoldsMessages: w.HoldsMessages || other.HoldsMessages,
	}
}

// meter turns the activity of this replica into its work.
type meter struct {
	maxAttempts int
	throughput  window

	previous      Activity
	failures      int // since the last success
	timeoutRounds int // since the last answer
	movedAt       time.Time
}

// measure takes the activity of one round. isEmpty says that no message is ready.
func (m *meter) measure(current Activity, isEmpty bool) Work {
	previous := m.previous
	m.previous = current
	isIdle := isEmpty && !current.HoldsMessages // the failures of last night say nothing about the next message

	m.failures += int(current.Failed - previous.Failed)
	if isIdle || current.Succeeded > previous.Succeeded {
		m.failures = 0
	}

	if isIdle || current.Answered > previous.Answered {
		m.timeoutRounds = 0
	} else if current.Unknown > previous.Unknown {
		m.timeoutRounds++
	}

	// A message that has timed out is settled too, by its move to a wait queue.
	hasSettled := current.Settled > previous.Settled && !m.keepsTimingOut()
	if hasSettled || m.isWorking() {
		m.movedAt = time.Now()
	}

	if isEmpty || current.Paused { // only a backlog shows how fast the replica can work
		m.throughput.reset()
	}
	m.throughput.add(float64(current.Throughput))

	return Work{
		Rate:          m.throughput.slope(float64(current.Throughput)),
		Moved:         time.Since(m.movedAt) < recently,
		HoldsMessages: current.HoldsMessages,
	}
}

func (m *meter) keepsTimingOut() bool { return m.timeoutRounds >= repeatedTimeouts }

// isWorking reports whether the replica had a good reason to settle nothing in the latest round.
func (m *meter) isWorking() bool {
	latest := m.previous

	hasLongWork := latest.RunsJobs || latest.OldestRequest > longRequest
	mayBeOneBadMessage := latest.RetryBlocks && m.failures < m.maxAttempts
	return mayBeOneBadMessage || hasLongWork && !m.keepsTimingOut()
}
