package console

import (
	"context"
	"crypto/rand"
	"slices"
	"sync"
	"sync/atomic"

	"rabbitonce/proxy/deadletters"
	"rabbitonce/proxy/deadletters/letter"
	"rabbitonce/proxy/output"
)

// keptComparisons bounds the memory for values and pasted lists.
const keptComparisons = 4

// comparison settles many unknown outcomes by one query of the application's database. The operator chooses a field
// (fields.go), copies its values and pastes the query's result (paste.go), and confirms two groups (review.go).
//
// The values are read once. If a reload could add some, the result of an earlier query would lack them, and they would be
// retried.
type comparison struct {
	id        string
	list      selection // from which it was begun
	selection selection // with the field, and the time until which it covers dead letters

	values []string        // that the operator copies
	asked  map[string]bool // the same
	event  string          // whose work the query must prove; may be ""
	scan   deadletters.Scan

	younger, withoutValue int // dead letters that the values do not cover

	answer atomic.Pointer[letter.Values] // the latest pasted list; nil before the first
}

func newComparison(list selection, by letter.Place, question *deadletters.Question, scan deadletters.Scan) *comparison {
	c := &comparison{
		id:           rand.Text(),
		list:         list,
		selection:    list,
		asked:        map[string]bool{},
		scan:         scan,
		younger:      question.Younger,
		withoutValue: question.WithoutValue,
	}
	c.selection.selector.By = by
	c.selection.selector.Until = question.Until

	for _, value := range question.Values {
		if escapeInvisible(value) == value { // otherwise the page would show, and the query ask for, another text
			c.values = append(c.values, value)
			c.asked[value] = true
		}
	}
	return c
}

func (c *comparison) url(path string) string { return withQuery(path, "comparison", c.id) }

// unasked returns the pasted values that are not among the copied ones.
func (c *comparison) unasked(answer *letter.Values) []string {
	return slices.DeleteFunc(slices.Clone(answer.All()), func(value string) bool { return c.asked[value] })
}

// countMatches returns how many of the copied values were pasted.
func (c *comparison) countMatches(answer *letter.Values) int {
	return len(answer.All()) - len(c.unasked(answer))
}

// readEvent notes the routing key and type that the dead letters with a value share. Under the ID, they may differ.
func (c *comparison) readEvent(ctx context.Context, members []deadletters.Member, onProgress deadletters.ProgressFunc) error {
	if c.selection.selector.By.IsID() {
		return nil
	}

	first := slices.IndexFunc(members, func(member deadletters.Member) bool { return c.asked[member.Value] })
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
