package inspect

import (
	"context"
	"errors"
	"fmt"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/dedup/id"
	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/config"
)

// storePatience bounds what a command asks of the store.
const storePatience = 10 * time.Second

// Query is what `inspect QUEUE ID` and `forget QUEUE ID` are asked for: the records of one message ID, which is
// looked for wherever DEDUP_ID_FROM can have found it.
type Query struct {
	Queue config.Queue
	ID    string
	ids   []id.ID
	Store *dedup.Store
	say   answer.Syntax
}

// recordPlace is one key of a query and what it holds.
type recordPlace struct {
	source   string // where the ID was found, as in DEDUP_ID_FROM
	key      string
	sighting dedup.Sighting
	foreign  error // the key holds something that is no record
}

// NewQuery is a query without a store yet.
func NewQuery(queue config.Queue, messageID, source string, say answer.Syntax) (*Query, error) {
	q := &Query{Queue: queue, ID: messageID, say: say}
	if err := id.Check(q.ID); err != nil {
		return nil, answer.UsageError{err.Error()}
	}
	q.ids = q.Queue.Dedup.Candidates(q.ID)
	if source != "" {
		candidate, err := q.Queue.Dedup.Candidate(source, q.ID)
		if err != nil {
			return nil, answer.UsageError{say.Source + ": " + err.Error()}
		}
		q.ids = []id.ID{candidate}
	}
	return q, nil
}

// look visits every place. The error is the store's.
func (q *Query) look(ctx context.Context) ([]recordPlace, error) {
	ctx, cancel := context.WithTimeout(ctx, storePatience)
	defer cancel()
	var all []recordPlace
	for _, candidate := range q.ids {
		p := recordPlace{source: q.Queue.Dedup.Place(candidate), key: id.Key(q.Queue.Dedup.Prefix, q.Queue.Dedup.Consumer, candidate)}
		var err error
		p.sighting, err = q.Store.Look(ctx, p.key)
		if errors.Is(err, dedup.ErrForeignRecord) {
			p.foreign, err = err, nil
		}
		if err != nil {
			return nil, err
		}
		all = append(all, p)
	}
	return all, nil
}

// taken are the places that hold something.
func taken(all []recordPlace) []recordPlace {
	var some []recordPlace
	for _, p := range all {
		if p.sighting.Found || p.foreign != nil {
			some = append(some, p)
		}
	}
	return some
}

// Records tells of all records; errAbsent when there is none.
func (q *Query) Records(ctx context.Context) ([]RecordInfo, error) {
	all, err := q.look(ctx)
	if err != nil {
		return nil, err
	}
	some := q.stories(taken(all))
	if len(some) == 0 {
		return some, answer.NotFoundError{fmt.Sprintf("nothing is recorded of message ID %s in queue %s. Looked for as\n%s%s",
			answer.Printable(q.ID), q.Queue.Name, placesText(all), nothingRecorded(q.Queue, q.ID))}
	}
	return some, nil
}
