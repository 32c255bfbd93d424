package session

import (
	"cmp"
	"slices"
	"time"

	"rabbitonce/proxy/broker"
)

// sender sends the acks and nacks of a session. It belongs to the goroutine of Run.
type sender struct {
	consumer   *broker.Consumer
	ack        func(tag uint64, multiple bool) error
	batcher    *ackBatcher
	batchSize  int // how many finished deliveries may wait for more
	ackTimer   *time.Timer
	timerArmed bool
	budget     *drainBudget // nil unless the consumer was cancelled for a drain
	burst      burst
}

// command is one ack or nack on the channel.
type command struct {
	Settlement
	multiple bool // an ack of all up to Tag
}

// A channel holds commands back while 32 are not applied by a quorum queue, and drops them when it closes (softlimit.go in package
// broker). The cancel that begins a drain passes through the queue's log and so ends any such backlog. No later call can do that
// without taking a message, so the rest of the drain stays below the limit however slow the queue is: after a few single commands
// it gathers them in transactions, each of which costs the queue one command per action.
const (
	singleCommands = 12
	earlyCommits   = 5 // with the last commit, at most 18 more commands
	firstCommit    = 10 * time.Millisecond
	commitGrowth   = 5 // so that the early commits span several seconds
)

// ackDelay is how long a finished delivery waits to share an ack with others. A quorum queue writes each ack to all its
// replicas, which costs the broker as much as the delivery did.
// The delay costs some redeliveries after a crash, which the records in the store cover.
const ackDelay = 5 * time.Millisecond

// drainBudget is the state of a session whose consumer was cancelled for a drain.
type drainBudget struct {
	singles, commits int // left
	delay            time.Duration
	gathered         []command
	due              <-chan time.Time // nil: they wait for the end of the session
}

func newDrainBudget() *drainBudget {
	return &drainBudget{singles: singleCommands, commits: earlyCommits, delay: firstCommit}
}

func (b *drainBudget) gather(c command) {
	b.gathered = append(b.gathered, c)
	if b.due == nil && b.commits > 0 {
		b.due = time.After(b.delay)
		b.commits--
		b.delay *= commitGrowth
	}
}

func (b *drainBudget) commitDue() <-chan time.Time {
	if b == nil {
		return nil
	}
	return b.due
}

func (s *sender) armTimer() {
	if !s.timerArmed {
		s.timerArmed = true
		s.ackTimer.Reset(ackDelay)
	}
}

// ackFinished sends one ack for all finished deliveries up to the first open one. Those behind it are acked singly if they
// are many, or have waited without progress.
func (s *sender) ackFinished(waited bool) error {
	if len(s.batcher.pinned) > 0 {
		if err := s.ackSingles(); err != nil {
			return err
		}
	}
	tag, acks := s.batcher.prefix()
	if acks > 0 {
		if err := s.send(command{Settlement{Tag: tag, Action: Ack}, acks > 1}); err != nil {
			return err
		}
	}
	switch behind := s.batcher.waiting(); {
	case behind > 2*s.batchSize, waited && acks == 0:
		return s.ackSingles()
	case behind > 0:
		s.armTimer()
	}
	return nil
}

func (s *sender) ackSingles() error {
	for _, tag := range s.batcher.singles() {
		if err := s.send(command{Settlement: Settlement{Tag: tag, Action: Ack}}); err != nil {
			return err
		}
	}
	return nil
}

func (s *sender) requeuePinned(tags []uint64) error {
	for _, tag := range tags {
		s.batcher.skip(tag)
		if err := s.send(command{Settlement: Settlement{Tag: tag, Action: Requeue}}); err != nil {
			return err
		}
	}
	return nil
}

// send sends a command, or leaves it to commit.
func (s *sender) send(c command) error {
	if b := s.budget; b != nil {
		if b.singles == 0 {
			b.gather(c)
			return nil
		}
		b.singles--
	}
	s.burst.add(time.Now())
	if err := s.write(c); err != nil || c.Sent == nil {
		return err
	}
	if err := s.consumer.Sync(); err != nil {
		return err
	}
	close(c.Sent)
	return nil
}

func (s *sender) write(c command) error {
	if c.Action == Ack {
		return s.ack(c.Tag, c.multiple)
	}
	return s.consumer.Nack(c.Tag, c.Action == Requeue)
}

// commit sends the gathered commands. The broker merges neighbours of one action. The acks come last, because an ack with
// `multiple` would cover a delivery whose nack has not been sent.
func (s *sender) commit() error {
	b := s.budget
	if b == nil || len(b.gathered) == 0 {
		return nil
	}
	commands := b.gathered
	b.gathered, b.due = nil, nil
	slices.SortStableFunc(commands, func(x, y command) int { return cmp.Compare(y.Action, x.Action) })
	err := s.consumer.Transact(func() error {
		for _, c := range commands {
			if err := s.write(c); err != nil {
				return err
			}
		}
		return nil
	})
	for _, c := range commands {
		if err == nil && c.Sent != nil {
			close(c.Sent)
		}
	}
	return err
}

// commitBeforeAbort stops waiting: the connection may be closed before the session ends.
func (s *sender) commitBeforeAbort() error {
	if b := s.budget; b != nil {
		b.commits, b.delay = earlyCommits, firstCommit
	}
	return s.commit()
}

// finish sends all that is left before the channel closes.
func (s *sender) finish(requeue []uint64) error {
	if err := s.ackFinished(true); err != nil {
		return err
	}
	if err := s.ackSingles(); err != nil {
		return err
	}
	if err := s.requeuePinned(requeue); err != nil {
		return err
	}
	if s.budget == nil { // no cancel began this drain, so nothing can be proved. The records absorb a dropped ack
		time.Sleep(s.burst.closeDelay(time.Now()))
	}
	return s.commit()
}
