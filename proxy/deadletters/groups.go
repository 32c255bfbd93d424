package deadletters

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"rabbitonce/dedup/id"
	"rabbitonce/proxy/broker/republish"
	"rabbitonce/proxy/deadletters/letter"
)

// maxGroups bounds the memory of Groups when all responses differ.
const maxGroups = 1000

// maxEventsOfGroup is how many events a group counts, because routing keys can have any number of values.
const maxEventsOfGroup = 5

// Group describes the dead letters that have the same reason, status and cause.
type Group struct {
	Key     string      `json:"group"` // for Selector.Groups
	Reason  string      `json:"reason"`
	Status  int         `json:"status,omitempty"`
	Cause   string      `json:"cause"` // with * for numbers and IDs
	Count   int         `json:"letters"`
	First   time.Time   `json:"first,omitzero"`
	Last    time.Time   `json:"last,omitzero"`
	Example letter.Name `json:"example"`

	Succeeded int `json:"succeeded,omitempty"` // how many of Count have succeeded since

	Events      []EventCount `json:"events,omitempty"`       // the first few that were seen
	OtherEvents int          `json:"other_events,omitempty"` // dead letters of further events
}

// EventCount is the number of a group's dead letters with one routing key and type.
type EventCount struct {
	RoutingKey string `json:"routing_key,omitempty"`
	Type       string `json:"type,omitempty"`
	Count      int    `json:"letters"`
}

// Event returns the routing key and the type.
func (c EventCount) Event() id.Event { return id.Event{RoutingKey: c.RoutingKey, Type: c.Type} }

// DescribeEvents returns a text such as "20 order.paid, 7 order.shipped", or "" if the dead letters name no event.
func (g *Group) DescribeEvents() string {
	var parts []string
	for _, counted := range g.Events {
		parts = append(parts, fmt.Sprint(counted.Count, " ", counted.Event()))
	}
	if g.OtherEvents > 0 {
		parts = append(parts, fmt.Sprint(g.OtherEvents, " others"))
	}
	return strings.Join(parts, ", ")
}

// addEvent counts the event of a dead letter, if it names one.
func (g *Group) addEvent(name id.Event) {
	index := slices.IndexFunc(g.Events, func(counted EventCount) bool { return counted.Event() == name })

	switch {
	case name == id.Event{}:
	case index >= 0:
		g.Events[index].Count++
	case len(g.Events) < maxEventsOfGroup:
		g.Events = append(g.Events, EventCount{RoutingKey: name.RoutingKey, Type: name.Type, Count: 1})
	default:
		g.OtherEvents++
	}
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

	Tally
	Scan
}

// Groups reads the whole queue and groups the selected dead letters.
func (q *Queue) Groups(ctx context.Context, selector letter.Selector, onProgress ProgressFunc) (Overview, error) {
	collector := groupCollector{
		groups:  []Group{},
		indexOf: map[letter.Kind]int{},
	}
	scan, err := q.browseWithSuccesses(ctx, selector, onProgress, collector.add)

	slices.SortFunc(collector.groups, func(a, b Group) int {
		return cmp.Or(cmp.Compare(b.Count, a.Count), cmp.Compare(a.Key, b.Key))
	})

	return Overview{
		Groups:    collector.groups,
		Total:     collector.seen.Count,
		Ungrouped: collector.ungrouped,
		Tally:     collector.tally,
		Scan:      scan,
	}, err
}

// groupCollector sorts dead letters into at most maxGroups groups.
type groupCollector struct {
	groups    []Group
	indexOf   map[letter.Kind]int // into groups
	seen      Selection
	ungrouped int
	tally     Tally
}

// add counts a dead letter in the group for its reason, status and cause, and creates the group if necessary.
// A copy of an earlier dead letter is ignored.
func (c *groupCollector) add(dead republish.DeadLetter, since success) {
	counts := c.seen.add(dead)
	if !counts {
		c.tally.Copies++
		return
	}

	c.tally.add(dead, since)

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
	c.groups[index].addEvent(letter.EventOf(dead))
	if since.isRecorded {
		c.groups[index].Succeeded++
	}
}
