package deadletters

import (
	"cmp"
	"context"
	"slices"
	"time"

	"rabbitonce/proxy/internal/tools/deadletters/letter"
	"rabbitonce/proxy/republish"
)

// maxGroups bounds the memory of Groups when all responses differ.
const maxGroups = 1000

// Group describes the dead letters that have the same reason, status and cause.
type Group struct {
	Key     string    `json:"group"` // for Selector.Groups
	Reason  string    `json:"reason"`
	Status  int       `json:"status,omitempty"`
	Cause   string    `json:"cause"` // with * for numbers and IDs
	Count   int       `json:"letters"`
	First   time.Time `json:"first,omitzero"`
	Last    time.Time `json:"last,omitzero"`
	Example Name      `json:"example"`
}

// add counts a message that was dead-lettered at the given time.
func (g *Group) add(deadAt time.Time) {
	g.Count++

	if g.Count == 1 || deadAt.Before(g.First) {
		g.First = deadAt
	}
	if deadAt.After(g.Last) {
		g.Last = deadAt
	}
}

// Overview lists the groups of the selected dead letters, largest first.
type Overview struct {
	Groups    []Group `json:"groups"`
	Total     int     `json:"total"`     // dead letters, without copies
	Ungrouped int     `json:"ungrouped"` // how many of Total are in no group, because maxGroups was reached
	Scan
}

// Groups reads the whole queue and groups the selected dead letters.
func (q *Queue) Groups(ctx context.Context, selector Selector, onProgress ProgressFunc) (Overview, error) {
	collector := groupCollector{
		groups:  []Group{},
		indexOf: map[letter.Kind]int{},
	}
	scan, err := q.browse(ctx, selector, noLimit, onProgress, func(dead republish.DeadLetter) error {
		collector.add(dead)
		return nil
	})

	// Largest first.
	slices.SortFunc(collector.groups, func(a, b Group) int {
		return cmp.Or(cmp.Compare(b.Count, a.Count), cmp.Compare(a.Key, b.Key))
	})

	return Overview{
		Groups:    collector.groups,
		Total:     collector.seen.Count,
		Ungrouped: collector.ungrouped,
		Scan:      scan,
	}, err
}

// groupCollector sorts dead letters into at most maxGroups groups.
type groupCollector struct {
	groups    []Group
	indexOf   map[letter.Kind]int // into groups
	seen      Selection
	ungrouped int
}

// add counts a dead letter in the group for its reason, status and cause, and creates the group if necessary.
// A copy of an earlier dead letter is ignored.
func (c *groupCollector) add(dead republish.DeadLetter) {
	counts := c.seen.add(dead)
	if !counts {
		return
	}

	kind := letter.KindOf(dead)
	index, exists := c.indexOf[kind]
	if !exists {
		if len(c.groups) == maxGroups {
			c.ungrouped++
			return
		}

		index = len(c.groups)
		c.indexOf[kind] = index
		c.groups = append(c.groups, Group{
			Key:     kind.Key(),
			Reason:  kind.Reason,
			Status:  kind.Status,
			Cause:   kind.Cause,
			Example: letter.NameOf(dead),
		})
	}

	c.groups[index].add(dead.DeadAt.UTC())
}
