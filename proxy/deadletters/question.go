package deadletters

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/dedup/id"
	"rabbitonce/forward"
	"rabbitonce/proxy/broker/republish"
	"rabbitonce/proxy/deadletters/letter"
)

// Question is what an operator asks the application's database, to settle many unknown outcomes at once. The steps that
// follow must select with Until, because the answer says nothing about later dead letters.
type Question struct {
	Until   time.Time `json:"until"`   // FORWARD_TIMEOUT before the listing, or an earlier Selector.Until
	Younger int       `json:"younger"` // selected dead letters from Until on; the other fields leave them out

	AskAgainAt time.Time `json:"-"` // from when a Question covers the younger ones too

	// Round stands for the values of the unknown outcomes, or of all Members if the selector has reasons. An import can add
	// dead letters from before Until, which only its checksum shows.
	Round   letter.Round `json:"-"`
	Omitted int          `json:"-"` // dead letters whose values Selector.Round omits; the other fields leave them out

	Values       []string `json:"-"`             // at Selector.By, without repeats; each letter.CanBeListed
	Members      []Member `json:"-"`             // the dead letters, also those without a value
	WithoutValue int      `json:"without_value"` // of Members

	UnknownOutcomes int            `json:"-"` // of Members
	Places          []letter.Field `json:"-"` // the choices for Selector.By, with the values of the first dead letter
	Refusal         error          `json:"-"` // a SeveralEventsError if no single answer can settle the unknown outcomes, or nil
}

// Ask reads the values of the selected dead letters, and changes nothing.
func (q *Queue) Ask(ctx context.Context, selector letter.Selector, onProgress ProgressFunc) (*Question, Scan, error) {
	collector := q.newQuestionCollector(selector)
	scan, err := q.browse(ctx, selector, noLimit, onProgress, func(dead republish.DeadLetter) error {
		collector.add(dead)
		return nil
	})

	return collector.question(), scan, err
}

// questionCollector makes a Question from the dead letters of one pass.
type questionCollector struct {
	queue      *Queue
	by         letter.Place
	hasReasons bool
	result     Question

	covered  Selection
	younger  Selection
	values   map[string]bool
	toSettle map[string]bool // the values for Question.Round
	events   eventCounter
}

func (q *Queue) newQuestionCollector(selector letter.Selector) *questionCollector {
	until := time.Now().Add(-q.settings.Forward.Timeout).Truncate(time.Second)
	if !selector.Until.IsZero() && selector.Until.Before(until) {
		until = selector.Until
	}

	round := *cmp.Or(selector.Round, &letter.Round{})

	return &questionCollector{
		queue:      q,
		by:         selector.By,
		hasReasons: len(selector.Reasons) > 0,
		result:     Question{Until: until.UTC(), AskAgainAt: time.Now().Truncate(time.Second), Round: round},
		toSettle:   map[string]bool{},
		values:     map[string]bool{},
		events:     eventCounter{},
	}
}

func (c *questionCollector) add(dead republish.DeadLetter) {
	if c.covered.Count+c.younger.Count == 0 {
		c.result.Places = c.queue.placesOf(dead)
	}

	isCovered := letter.Selector{Until: c.result.Until}.Match(dead) == letter.Selected
	if !isCovered {
		c.younger.add(dead)
		c.noteWhenCovered(dead)
		return
	}
	if isCopy := !c.covered.add(dead); isCopy {
		return
	}

	value := c.queue.valueOf(dead, c.by)
	if c.result.Round.Omits(value) {
		c.result.Omitted++
		return
	}

	c.result.Members = append(c.result.Members, memberOf(dead, value))
	isUnknown := letter.HasReason(dead, dedup.ReasonUnknownOutcome)
	if isUnknown {
		c.result.UnknownOutcomes++
	}
	if !letter.CanBeListed(value) {
		c.result.WithoutValue++
		return
	}

	if isUnknown {
		c.events.add(dead)
	}
	if isUnknown || c.hasReasons {
		c.toSettle[value] = true
	}
	if !c.values[value] {
		c.values[value] = true
		c.result.Values = append(c.result.Values, value)
	}
}

func (c *questionCollector) noteWhenCovered(dead republish.DeadLetter) {
	until := dead.DeadAt.Truncate(time.Second).Add(time.Second)
	if at := until.Add(c.queue.settings.Forward.Timeout); at.After(c.result.AskAgainAt) {
		c.result.AskAgainAt = at
	}
}

// question returns the result. Call it once, after the last add.
func (c *questionCollector) question() *Question {
	c.result.Younger = c.younger.Count
	for key := range c.younger.twinKeys {
		if c.covered.twinKeys[key] { // it is settled with its older twin
			c.result.Younger--
		}
	}

	c.result.Round.Checksum = letter.Checksum(slices.Collect(maps.Keys(c.toSettle))...)
	c.result.Refusal = c.events.check(c.by)
	return &c.result
}

// valueOf returns the value of a dead letter at a place, or "".
func (q *Queue) valueOf(dead republish.DeadLetter, by letter.Place) string {
	return by.ValueOf(dead, q.markOf)
}

func (q *Queue) markOf(dead republish.DeadLetter) string {
	if dead.ID == "" {
		return ""
	}

	settings := q.settings.Dedup
	return forward.Mark(id.Key(settings.Prefix, settings.Consumer, identify(settings, letter.Original(dead))))
}

// placesOf returns the places at which a dead letter has a value that the service may have saved.
func (q *Queue) placesOf(dead republish.DeadLetter) []letter.Field {
	var places []letter.Field
	if dead.ID != "" && q.settings.Forward.SendsMark() {
		places = append(places, letter.Field{Name: letter.PlaceMark, Value: q.markOf(dead)})
	}

	places = append(places, letter.Places(dead)...)
	if dead.ID != "" {
		places = append(places, letter.Field{Name: letter.PlaceID, Value: republish.Shorten(dead.ID)})
	}
	return places
}
