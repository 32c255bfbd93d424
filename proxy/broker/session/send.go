package session

import (
	"cmp"
	"slices"
	"time"
)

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

// ending is what a session needs to close its channel without losing a command.
type ending struct {
	budget *drainBudget // nil unless the consumer was cancelled for a drain
	burst  burst
	abort  <-chan struct{}
}

// HurryOn names the signal that precedes a shutdown's closing of the connection. It must be called before Run.
func (s *Session) HurryOn(abort <-chan struct{}) { s.ending.abort = abort }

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

// send sends a command, or leaves it to commit.
func (s *Session) send(c command) error {
	if b := s.ending.budget; b != nil {
		if b.singles == 0 {
			b.gather(c)
			return nil
		}
		b.singles--
	}
	s.ending.burst.add(time.Now())
	if err := s.write(c); err != nil || c.Sent == nil {
		return err
	}
	if err := s.Consumer.Sync(); err != nil {
		return err
	}
	close(c.Sent)
	return nil
}

func (s *Session) write(c command) error {
	if c.Action == Ack {
		return s.ack(c.Tag, c.multiple)
	}
	return s.Consumer.Nack(c.Tag, c.Action == Requeue)
}

// commit sends the gathered commands. The broker merges neighbours of one action. The acks come last, because an ack with
// `multiple` would cover a delivery whose nack has not been sent.
func (s *Session) commit() error {
	b := s.ending.budget
	if b == nil || len(b.gathered) == 0 {
		return nil
	}
	commands := b.gathered
	b.gathered, b.due = nil, nil
	slices.SortStableFunc(commands, func(x, y command) int { return cmp.Compare(y.Action, x.Action) })
	err := s.Consumer.Transact(func() error {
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
func (s *Session) commitBeforeAbort() error {
	if b := s.ending.budget; b != nil {
		b.commits, b.delay = earlyCommits, firstCommit
	}
	return s.commit()
}

// finish sends all that is left before the channel closes.
func (s *Session) finish(ackTimer *time.Timer) error {
	if err := s.ackFinished(ackTimer, true); err != nil {
		return err
	}
	if err := s.ackSingles(); err != nil {
		return err
	}
	if err := s.requeueKept(); err != nil {
		return err
	}
	if s.ending.budget == nil { // no cancel began this drain, so nothing can be proved. The records absorb a dropped ack
		time.Sleep(s.ending.burst.closeDelay(time.Now()))
	}
	return s.commit()
}
