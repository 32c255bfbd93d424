package deadletters

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/dedup/id"
	"rabbitonce/proxy/broker/republish"
	"rabbitonce/proxy/deadletters/letter"
	"rabbitonce/proxy/output"
)

// Summary describes a dead letter in a list. Equal copies and twins share one Summary.
type Summary struct {
	Name     letter.Name `json:"name"`
	ID       string      `json:"id"` // "" if it has none; shortened beyond 512 bytes
	Reason   string      `json:"reason"`
	Status   int         `json:"status,omitempty"`   // of the last HTTP response; 0 if there was none
	Attempts int         `json:"attempts,omitempty"` // 0 if unknown
	DeadAt   time.Time   `json:"dead_at,omitzero"`
	Cause    string      `json:"cause"`            // the error text of the response, or else the error
	Group    string      `json:"group"`            // the Key of its Group
	Size     int         `json:"size"`             // of the stored body, in bytes
	Copies   int         `json:"copies,omitempty"` // 1 or more in a Listing; 0 in a Detail, which does not count them

	Succeeded      bool `json:"succeeded,omitempty"` // the same message has succeeded since; set only by List
	WithoutStatus  bool `json:"-"`                   // that success has no recorded status, as after MarkDone
	SearchedInVain bool `json:"-"`                   // a search has not found its work

	RoutingKey string `json:"routing_key,omitempty"` // the first; "" for the default exchange
	Type       string `json:"type,omitempty"`
	BodyStart  string `json:"-"` // only if a list cannot show the whole ID

	Excerpt letter.Excerpt `json:"-"`               // only in a Listing or a Sample
	Value   string         `json:"value,omitempty"` // only in a Listing, at a Selector.By other than the ID
	Body    *letter.Body   `json:"body,omitempty"`  // set only by ListWithBodies
}

// Event returns the routing key and the type.
func (s Summary) Event() id.Event { return id.Event{RoutingKey: s.RoutingKey, Type: s.Type} }

func summarize(dead republish.DeadLetter) Summary {
	name := letter.EventOf(dead)

	var bodyStart string
	if output.ListedID(dead.ID) != dead.ID {
		bodyStart = letter.BodyStart(dead)
	}

	return Summary{
		Name:     letter.NameOf(dead),
		ID:       republish.Shorten(dead.ID),
		Reason:   dead.Reason,
		Status:   letter.Status(dead),
		Attempts: int(max(dead.Attempts, 0)), // -1 means unknown
		DeadAt:   dead.DeadAt.UTC(),
		Cause:    letter.Cause(dead),
		Group:    letter.KindOf(dead).Key(),
		Size:     len(dead.Body),

		RoutingKey: name.RoutingKey,
		Type:       name.Type,
		BodyStart:  bodyStart,

		SearchedInVain: letter.HasNotFoundMark(dead),
	}
}

// Listing is one page of the selected dead letters, oldest first.
type Listing struct {
	DeadLetters []Summary `json:"letters"`
	Total       int       `json:"total"` // all that are selected, counted as in a Selection
	Rows        int       `json:"-"`     // of all pages together: one for each name

	UnknownOutcomes int `json:"-"` // how many of Total have the reason unknown-outcome
	Tally

	Question *Question `json:"question,omitempty"` // only with a Selector.By other than the ID; of all pages together
	Scan
}

// List returns up to limit selected dead letters, oldest first, after skipping offset of them. The limit 0 returns all.
// It reads the whole queue, and its memory grows with offset+limit.
func (q *Queue) List(
	ctx context.Context, selector letter.Selector, offset, limit int, onProgress ProgressFunc,
) (Listing, error) {
	return q.list(ctx, selector, newPageCollector(offset, limit), onProgress)
}

// ListWithBodies is like List, but each Summary has its Body.
func (q *Queue) ListWithBodies(
	ctx context.Context, selector letter.Selector, offset, limit int, onProgress ProgressFunc,
) (Listing, error) {
	page := newPageCollector(offset, limit)
	page.withBodies = true
	return q.list(ctx, selector, page, onProgress)
}

func (q *Queue) list(ctx context.Context, selector letter.Selector, page *pageCollector, onProgress ProgressFunc) (Listing, error) {
	if page.offset < 0 || page.limit < 0 {
		return Listing{}, output.Usagef("the offset and the limit of a list must be 0 or more")
	}

	page.searchText = selector.Text
	if selector.By.IsID() {
		scan, err := q.browseWithSuccesses(ctx, selector, onProgress, page.add)
		return page.listing(scan), err
	}

	page.valueOf = func(dead republish.DeadLetter) string { return q.valueOf(dead, selector.By) }
	values := q.newQuestionCollector(selector)
	scan, err := q.browseWithSuccesses(ctx, selector, onProgress, func(dead republish.DeadLetter, since success) {
		page.add(dead, since)
		values.add(dead)
	})

	listing := page.listing(scan)
	listing.Question = values.question()
	return listing, err
}

// FindID returns up to limit dead letters with an ID, and up to limit longer IDs of dead letters that contain it.
func (q *Queue) FindID(
	ctx context.Context, id string, limit int, onProgress ProgressFunc,
) (exact Listing, longerIDs []string, err error) {
	const offset = 0
	collector := newPageCollector(offset, limit)

	scan, err := q.browse(ctx, letter.Selector{IDPart: id}, noLimit, onProgress, func(dead republish.DeadLetter) error {
		if dead.ID == id {
			collector.add(dead, success{})
		} else if len(longerIDs) < limit && !slices.Contains(longerIDs, dead.ID) {
			longerIDs = append(longerIDs, dead.ID)
		}
		return nil
	})

	return collector.listing(scan), longerIDs, err
}

// pageCollector finds one page of a list among dead letters that arrive in any order.
type pageCollector struct {
	offset int
	limit  int // 0 is unlimited

	searchText string // for the excerpts
	withBodies bool
	valueOf    func(republish.DeadLetter) string // may be nil

	candidates      []Summary                   // includes all that can be on the page or before it
	copies          map[letter.Name]int32       // how often each name was seen
	firstTwins      map[letter.Name]letter.Name // by letter.TwinKey: the name under which the twins are listed
	total           int
	unknownOutcomes int // of total
	tally           Tally
}

func newPageCollector(offset, limit int) *pageCollector {
	return &pageCollector{
		offset:     offset,
		limit:      limit,
		candidates: []Summary{},
		copies:     map[letter.Name]int32{},
		firstTwins: map[letter.Name]letter.Name{},
	}
}

// listing returns the result of the scan that has filled c.
func (c *pageCollector) listing(scan Scan) Listing {
	return Listing{
		DeadLetters:     c.page(),
		Total:           c.total,
		Rows:            len(c.copies),
		UnknownOutcomes: c.unknownOutcomes,
		Tally:           c.tally,
		Scan:            scan,
	}
}

// add counts a dead letter, and makes it a candidate for the page unless it is a copy.
func (c *pageCollector) add(dead republish.DeadLetter, since success) {
	name := c.listedName(dead)
	c.copies[name]++

	isFirst := c.copies[name] == 1
	if isFirst || letter.HasAmbiguousName(dead) {
		c.total++
		if letter.HasReason(dead, dedup.ReasonUnknownOutcome) {
			c.unknownOutcomes++
		}
		c.tally.add(dead, since)
	} else {
		c.tally.Copies++
	}
	if !isFirst {
		return
	}

	summary := summarize(dead)
	summary.Succeeded = since.isRecorded
	summary.WithoutStatus = since.lacksStatus
	summary.Excerpt = letter.ExcerptOf(dead, c.searchText)
	if c.valueOf != nil {
		summary.Value = republish.Shorten(c.valueOf(dead))
	}
	if c.withBodies {
		body := letter.BodyOf(dead)
		body.Content = nil // Text is bounded, and all that is printed
		summary.Body = &body
	}
	c.candidates = append(c.candidates, summary)

	// Sorting is costly, so let the candidates grow to twice the number that is needed.
	hasTwiceTheNeeded := c.isBeyondPage(len(c.candidates) / 2)
	if hasTwiceTheNeeded {
		c.sortAndTrim()
	}
}

// listedName returns the name of the row that stands for a dead letter.
func (c *pageCollector) listedName(dead republish.DeadLetter) letter.Name {
	key, canHaveTwins := letter.TwinKey(dead)
	if !canHaveTwins {
		return letter.NameOf(dead)
	}

	if _, isTwin := c.firstTwins[key]; !isTwin {
		c.firstTwins[key] = letter.NameOf(dead)
	}
	return c.firstTwins[key]
}

// isBeyondPage reports whether the nth oldest dead letter comes after the end of the page.
func (c *pageCollector) isBeyondPage(n int) bool {
	return c.limit > 0 && n-c.offset > c.limit
}

// sortAndTrim sorts the candidates by time and then by name, and drops those after the end of the page.
func (c *pageCollector) sortAndTrim() {
	slices.SortFunc(c.candidates, func(a, b Summary) int {
		return cmp.Or(a.DeadAt.Compare(b.DeadAt), bytes.Compare(a.Name[:], b.Name[:]))
	})

	if c.isBeyondPage(len(c.candidates)) {
		c.candidates = c.candidates[:c.offset+c.limit]
	}
}

// page returns the dead letters of the page, with the number of their copies. Call it after the last add.
func (c *pageCollector) page() []Summary {
	c.sortAndTrim()

	start := min(c.offset, len(c.candidates))
	summaries := c.candidates[start:]
	for i := range summaries {
		summaries[i].Copies = int(c.copies[summaries[i].Name])
	}

	return summaries
}
