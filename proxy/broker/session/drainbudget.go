package session

import "time"

const (
	singleCommands    = 12
	earlyCommits      = 5 // with the last commit, at most 18 more commands
	firstCommitDelay  = 10 * time.Millisecond
	commitDelayGrowth = 5 // so that the early commits span several seconds
)

// drainBudget limits how many commands a session sends after it has cancelled its consumer for a drain.
//
// A channel holds commands back while 32 are not applied by a quorum queue, and drops them when it closes
// (unappliedacks.go in package broker). The cancel that begins a drain passes through the queue's log, and so ends any
// such backlog. No later call can do that without taking a message. So the rest of the drain stays below the limit
// however slow the queue is: after a few single commands it uses transactions, each of which costs the queue one
// command per action.
type drainBudget struct {
	singlesLeft int
	commitsLeft int
	commitDelay time.Duration
	deferred    []command        // for the next transaction
	due         <-chan time.Time // when to commit; nil: at the end of the session
}

func newDrainBudget() *drainBudget {
	return &drainBudget{
		singlesLeft: singleCommands,
		commitsLeft: earlyCommits,
		commitDelay: firstCommitDelay,
	}
}

// deferCommand keeps a command for the next transaction, and schedules that transaction if the budget allows.
func (b *drainBudget) deferCommand(cmd command) {
	b.deferred = append(b.deferred, cmd)

	if b.due == nil && b.commitsLeft > 0 {
		b.due = time.After(b.commitDelay)
		b.commitsLeft--
		b.commitDelay *= commitDelayGrowth
	}
}

// commitDue returns the timer of the next transaction, or nil if none is scheduled. b may be nil.
func (b *drainBudget) commitDue() <-chan time.Time {
	if b == nil {
		return nil
	}
	return b.due
}
