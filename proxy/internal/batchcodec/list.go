package batchcodec

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"rabbitonce/forward"
)

// Neither quotes the answer, which may contain payloads.
var (
	errNoList   = errors.New("it is not a JSON list of objects")
	errTooLarge = fmt.Errorf("it has more than %d bytes", forward.MaxBatchAnswer)
	errNoWord   = fmt.Errorf("%w: its outcome is not done, defer, fail or reject", ErrNotListed)
)

// list is what an answer says of each key. The zero value lists nothing.
type list struct {
	text    []byte
	byKey   map[string]listing
	entries []json.RawMessage // parsed when the first excerpt is needed
}

// listing is what the entries of one key say.
type listing struct {
	found   bool
	place   int             // of its first entry
	outcome forward.Outcome // of that entry
	differs bool            // a later entry has another
	done    bool            // any entry says so
}

func readList(text []byte) (*list, error) {
	l := &list{text: bytes.TrimPrefix(text, []byte("\xef\xbb\xbf"))} // a PHP file saved with a byte order mark prints it
	var entries []struct {
		Key     key
		Outcome outcome
	}
	if err := json.Unmarshal(l.text, &entries); err != nil || entries == nil {
		if len(text) >= forward.MaxBatchAnswer {
			return l, errTooLarge
		}
		return l, errNoList
	}
	l.byKey = make(map[string]listing, len(entries))
	for i, e := range entries {
		o, known := forward.Outcome(e.Outcome), l.byKey[string(e.Key)]
		if !known.found {
			known = listing{found: true, place: i, outcome: o}
		}
		known.differs, known.done = known.differs || o != known.outcome, known.done || o == forward.Done
		l.byKey[string(e.Key)] = known
	}
	return l, nil
}

// ListsOutcomes reports whether an answer is that of a handler for batches.
func ListsOutcomes(answer []byte) bool {
	l, _ := readList(answer)
	for _, found := range l.byKey {
		if found.outcome != forward.Unknown {
			return true
		}
	}
	return false
}

func (l *list) find(key string) listing { return l.byKey[key] }

// apply changes the result of a message that is not listed into that of a listing.
func (l *list) apply(found listing, res *forward.Result) {
	switch {
	case !found.found:
		return
	case found.differs:
		res.Err = errContradiction
		return
	case found.outcome == forward.Done:
		res.Outcome, res.Err, res.Excerpt = forward.Done, nil, nil
		return
	case found.outcome == forward.Unknown:
		res.Err = errNoWord
	default:
		res.Outcome, res.Err = found.outcome, nil
	}
	if l.entries == nil {
		_ = json.Unmarshal(l.text, &l.entries) // readList has parsed it
	}
	res.Excerpt = excerpt(l.entries[found.place])
}

// key is "" for null. A number stands for its digits, because PHP turns such a string into an integer when it indexes an array.
type key string

func (k *key) UnmarshalJSON(text []byte) error {
	switch {
	case text[0] != '"' && text[0] != 'n' && strings.Trim(string(text), "-0123456789") != "":
		return errNoList
	case text[0] == 'n' || bytes.IndexByte(text, '\\') >= 0:
		return json.Unmarshal(text, (*string)(k))
	}
	*k = key(bytes.Trim(text, `"`))
	return nil
}

// outcome is Unknown for any value but the four words.
type outcome forward.Outcome

func (o *outcome) UnmarshalJSON(text []byte) error {
	*o = outcome(forward.Unknown)
	for _, word := range [...]forward.Outcome{forward.Done, forward.Defer, forward.Fail, forward.Reject} {
		if strings.EqualFold(string(bytes.Trim(text, `"`)), word.String()) {
			*o = outcome(word)
			break
		}
	}
	return nil
}
