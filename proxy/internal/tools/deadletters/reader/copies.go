package reader

import (
	"context"

	"rabbitonce/proxy/internal/tools/deadletters/letter"
	"rabbitonce/proxy/republish"
)

// ownCopies recognises the copies of the dead letters that a pass has moved. A copy with a priority can overtake dead
// letters that the pass has yet to read (https://www.rabbitmq.com/docs/priority). In the quorum queues of RabbitMQ 4.0
// to 4.2 any copy can, because they deliver a message of low priority after every two of high priority.
//
// An equal dead letter may be mistaken for the copy. The copy is then visited in its place.
type ownCopies struct {
	unmet       map[letter.Name]int // published, and not read yet
	met         int
	canOvertake bool // the pass has seen a priority
}

// add notes that a copy of dead is now in the queue.
func (c *ownCopies) add(dead republish.DeadLetter) {
	c.unmet[letter.NameOf(dead)]++
}

// take reports whether dead is one of the copies, and if so counts it as met.
func (c *ownCopies) take(dead republish.DeadLetter) bool {
	if dead.Priority > 0 {
		c.canOvertake = true
	}
	if !c.canOvertake || dead.Redelivered {
		return false
	}

	name := letter.NameOf(dead)
	if c.unmet[name] == 0 {
		return false
	}

	c.unmet[name]--
	c.met++
	return true
}

// skipOwnCopy leaves a copy that has overtaken other dead letters in the queue, without counting it as read. A quick
// pass holds it. A long pass must hold few, so from now on it moves dead letters without their priority to get past them.
func (p *Pass) skipOwnCopy(publishCtx context.Context, dead republish.DeadLetter) error {
	wouldOvertakeAgain := dead.Priority == 0 // moving it is no help, so a long pass holds it too
	if p.isQuick() || wouldOvertakeAgain {
		return nil
	}

	p.stashesPriority = true
	return p.keep(publishCtx, dead)
}
