package console

import (
	"context"
	"crypto/rand"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"rabbitonce/proxy/deadletters"
	"rabbitonce/proxy/deadletters/letter"
	"rabbitonce/proxy/output"
)

// keptComparisons bounds the memory for values and pasted lists.
const keptComparisons = 4

// comparison is one round of the steps that settle many unknown outcomes: see deadletters.Verdict. The operator chooses a field
// (fields.go), copies its values and pastes the query's result (paste.go), and confirms what that allows (review.go).
//
// The values are read once. If a reload could add some, the result of an earlier query would lack them, and they would be
// retried.
type comparison struct {
	id        string
	list      selection // from which it was begun
	selection selection // with the field, the time until which it covers dead letters, and the round
	isFirst   bool

	values []string // that the operator copies
	event  string   // whose work the query must prove; may be ""
	scan   deadletters.Scan

	younger, withoutValue, omitted int // dead letters that the values do not cover
	askAgainAt                     time.Time

	answer atomic.Pointer[letter.Values] // the latest pasted list; nil before the first
	found  atomic.Pointer[[]string]      // the values that the next round omits; nil before the first review
}

func newComparison(list selection, selector letter.Selector, question *deadletters.Question, scan deadletters.Scan) *comparison {
	c := &comparison{
		id:           rand.Text(),
		list:         list,
		selection:    list,
		isFirst:      selector.Round == nil,
		values:       question.Values,
		scan:         scan,
		younger:      question.Younger,
		withoutValue: question.WithoutValue,
		omitted:      question.Omitted,
		askAgainAt:   question.AskAgainAt,
	}

	c.selection.selector = selector
	c.selection.selector.Until = question.Until
	c.selection.selector.Round = new(question.Round)
	return c
}

func (c *comparison) url(path string) string { return withQuery(path, "comparison", c.id) }

// readEvent notes the routing key and type that the dead letters with a value share. Under the ID, they may differ.
func (c *comparison) readEvent(ctx context.Context, members []deadletters.Member, onProgress deadletters.ProgressFunc) error {
	if c.selection.selector.By.IsID() {
		return nil
	}

	first := slices.IndexFunc(members, func(member deadletters.Member) bool { return member.Value == c.values[0] })
	sample, err := c.list.queue.deadLetters.Sample(ctx, letter.Selector{Names: letter.Names{members[first].Name: true}}, onProgress)
	if len(sample.Examples) > 0 {
		c.event = sample.Examples[0].Event().String()
	}
	return err
}

// comparisonStore holds the latest comparisons. It is safe for concurrent use.
type comparisonStore struct {
	mu  sync.Mutex
	all []*comparison
}

func (s *comparisonStore) add(c *comparison) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.all = appendBounded(s.all, c, keptComparisons)
}

// byID returns the comparison with this ID, or a NotFoundError if it is no longer kept.
func (s *comparisonStore) byID(id string) (*comparison, error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	for _, c := range s.all {
		if c.id == id {
			return c, nil
		}
	}

	return nil, output.NotFoundError{Text: "newer comparisons have replaced this one: begin another, and run the query again with its values"}
}
