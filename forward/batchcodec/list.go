package batchcodec

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"rabbitonce/forward"
)

const byteOrderMark = "\xef\xbb\xbf"

// These errors do not quote the answer, which may contain payloads.
var (
	errNoList         = errors.New("it is not a JSON list of objects")
	errTooLarge       = fmt.Errorf("it has more than %d bytes", forward.MaxBatchAnswer)
	errInvalidOutcome = fmt.Errorf("%w: its outcome is not done, defer, fail or reject", errNotListed)
)

// outcomeList is the parsed answer to a batch. The zero value lists nothing.
type outcomeList struct {
	text       []byte
	byKey      map[string]listedOutcome
	rawEntries []json.RawMessage // parsed when the first excerpt is needed
}

// listedOutcome sums up the entries that have the same key.
type listedOutcome struct {
	index         int             // the position of the first entry
	outcome       forward.Outcome // the outcome in the first entry
	contradictory bool            // a later entry has another outcome
	anyDone       bool            // at least one entry says done
}

// readList parses the body of the answer to a batch. With an error, the list is empty but not nil.
func readList(body []byte) (*outcomeList, error) {
	// A PHP file that was saved with a byte order mark prints that mark.
	list := &outcomeList{text: bytes.TrimPrefix(body, []byte(byteOrderMark))}

	var entries []struct {
		Key     entryKey
		Outcome entryOutcome
	}
	err := json.Unmarshal(list.text, &entries)
	if err != nil || entries == nil { // JSON null decodes without an error
		if len(body) >= forward.MaxBatchAnswer { // reading stopped at this limit
			return list, errTooLarge
		}
		return list, errNoList
	}

	list.byKey = make(map[string]listedOutcome, len(entries))
	for i, entry := range entries {
		list.add(i, string(entry.Key), forward.Outcome(entry.Outcome))
	}
	return list, nil
}

// add merges the entry at index with any earlier entries for its key.
func (l *outcomeList) add(index int, key string, outcome forward.Outcome) {
	listed, found := l.byKey[key]
	if !found {
		listed = listedOutcome{index: index, outcome: outcome}
	}

	if outcome != listed.outcome {
		listed.contradictory = true
	}
	if outcome == forward.Done {
		listed.anyDone = true
	}
	l.byKey[key] = listed
}

// ListsOutcomes reports whether an answer lists a valid outcome for any key, as a handler for batches does.
func ListsOutcomes(answer []byte) bool {
	list, _ := readList(answer)
	for _, listed := range list.byKey {
		if listed.outcome != forward.Unknown {
			return true
		}
	}
	return false
}

// apply writes what the list says about key into result. The caller passes a result with the outcome Unknown, which
// changes only if the list gives one valid outcome.
func (l *outcomeList) apply(key string, result *forward.Result) {
	listed, found := l.byKey[key]
	if !found {
		return
	}
	if listed.contradictory {
		result.Err = errContradiction
		return
	}

	switch listed.outcome {
	case forward.Done:
		result.Outcome = forward.Done
		result.Why = forward.WhyNamed
		result.Err = nil
		result.Excerpt = nil
	case forward.Unknown:
		result.Err = errInvalidOutcome
		result.Excerpt = l.entryExcerpt(listed.index)
	default:
		result.Outcome = listed.outcome
		result.Why = forward.WhyNamed
		result.Err = nil
		result.Excerpt = l.entryExcerpt(listed.index)
	}
}

// entryExcerpt returns the JSON text of one entry.
func (l *outcomeList) entryExcerpt(index int) []byte {
	if l.rawEntries == nil {
		_ = json.Unmarshal(l.text, &l.rawEntries) // cannot fail: readList has parsed the same text
	}
	return l.rawEntries[index]
}

// entryKey is the key in an entry of the answer.
type entryKey string

// UnmarshalJSON accepts a string, null (the empty key) or an integer. An integer stands for its digits, because PHP
// turns a string of digits into an integer when it uses the string as an array index.
func (k *entryKey) UnmarshalJSON(text []byte) error {
	isString := text[0] == '"'
	isNull := text[0] == 'n'
	if !isString && !isNull && !isInteger(text) {
		return errNoList
	}

	hasEscapes := bytes.IndexByte(text, '\\') >= 0
	if isNull || hasEscapes { // only these need the slower JSON decoder
		return json.Unmarshal(text, (*string)(k))
	}

	*k = entryKey(bytes.Trim(text, `"`))
	return nil
}

// isInteger reports whether a valid JSON value is a number without fraction and exponent.
func isInteger(value []byte) bool { return strings.Trim(string(value), "-0123456789") == "" }

// entryOutcome is the outcome in an entry of the answer.
type entryOutcome forward.Outcome

// UnmarshalJSON accepts done, defer, fail and reject in any letter case. Any other value is Unknown, and no error.
func (o *entryOutcome) UnmarshalJSON(text []byte) error {
	word := string(bytes.Trim(text, `"`))
	for _, allowed := range [...]forward.Outcome{forward.Done, forward.Defer, forward.Fail, forward.Reject} {
		if strings.EqualFold(word, allowed.String()) {
			*o = entryOutcome(allowed)
			return nil
		}
	}

	*o = entryOutcome(forward.Unknown)
	return nil
}
