package reader

import (
	"slices"
	"strconv"
	"strings"

	"rabbitonce/proxy/internal/base/manual"
)

// maxOtherNames keeps the notice short if many queues share a dead-letter queue.
const maxOtherNames = 5

// otherNames are the first source queues whose dead letters a pass has skipped.
type otherNames struct {
	quoted  []string
	hasMore bool
}

// add takes the source queue of a dead letter, which is "" if it is unknown.
func (o *otherNames) add(queue string) {
	name := strconv.Quote(queue)
	if queue == "" || slices.Contains(o.quoted, name) {
		return
	}

	if len(o.quoted) == maxOtherNames {
		o.hasMore = true
		return
	}
	o.quoted = append(o.quoted, name)
}

// OtherQueuesNotice names the other queues whose dead letters were skipped, and says how to reach those. It is "" if no
// such queue is known.
func (p *Pass) OtherQueuesNotice() string {
	if len(p.others.quoted) == 0 {
		return ""
	}

	names := strings.Join(p.others.quoted, ", ")
	if p.others.hasMore {
		names += " and others"
	}

	return "skipped dead letters belong to " + names + ". To reach them, repeat the command with their queue's name and settings. " +
		"If that queue is gone, first declare and consume it again: " +
		manual.Address + "docs/4-options/moving.md#if-the-old-queue-is-already-gone"
}
