package id

import (
	"fmt"
	"slices"
	"strings"
)

// SourceHash is the source that identifies a message by its content, and so always finds an ID.
const SourceHash = "hash"

// These places name the kind of a message. They can be part of an ID, but are no ID by themselves.
const (
	PlaceRoutingKey = "routing-key"
	PlaceType       = "type"
)

// Envelope holds the parts of a message that an ID can be read from.
type Envelope struct {
	MessageID     string
	CorrelationID string
	Type          string
	Exchange      string
	RoutingKey    string
	Headers       map[string]any
	Body          []byte

	// FirstRoutingKey is the key with which the message first reached its queue, even if a dead-letter exchange has
	// changed RoutingKey since. It is "" for the default exchange, whose key is only the queue's name.
	FirstRoutingKey string

	// FormerExchange and FormerRoutingKey count only if Exchange is the default exchange. They are the route that the
	// message had before it was moved back to its queue, or "" if none is known.
	FormerExchange   string
	FormerRoutingKey string
}

// ValueAt returns the text at a single place, such as json:/type. It is "" if there is none, or the place is invalid.
func (e *Envelope) ValueAt(place string) string {
	value, _ := valueOf(place, e)
	return value
}

// Sources is the parsed DEDUP_ID_FROM: where to look for an ID, in order. The zero value finds none.
type Sources struct {
	names    []string
	finders  []finder // one per name
	problems []string
}

// finder reads the value of one source from a message. A value that is found may still be blank or a placeholder.
// The number 0 does not count as found, but its text is returned.
type finder func(*Envelope) (value string, found bool)

// ParseSources parses DEDUP_ID_FROM. It skips invalid entries and reports them in Problems.
func ParseSources(text string) (s Sources) {
	for name := range strings.SplitSeq(text, ",") {
		if err := s.add(strings.TrimSpace(name)); err != nil {
			s.problems = append(s.problems, err.Error())
		}
	}
	return s
}

// add appends one entry of DEDUP_ID_FROM, unless it is invalid or could never be used.
func (s *Sources) add(name string) error {
	find, err := parseSource(name)
	if err != nil {
		return err
	}

	if slices.Contains(s.names, name) {
		return fmt.Errorf("%q is listed twice", name)
	}
	if slices.Contains(s.names, SourceHash) {
		return fmt.Errorf("%q comes after hash, which always finds an ID; put hash last", name)
	}

	s.names = append(s.names, name)
	s.finders = append(s.finders, find)
	return nil
}

// EnvDecode implements the decoder of go-envconfig.
func (s *Sources) EnvDecode(text string) error {
	*s = ParseSources(text)
	return nil
}

// Problems describes the invalid entries.
func (s Sources) Problems() []string { return s.problems }

// Places lists the single places of all sources.
func (s Sources) Places() (places []string) {
	for _, name := range s.names {
		places = append(places, splitPlaces(name)...)
	}
	return places
}

// KindOnly lists the sources that consist only of the routing key and the type.
func (s Sources) KindOnly() (names []string) {
	isNotKind := func(place string) bool { return place != PlaceRoutingKey && place != PlaceType }

	for _, name := range s.names {
		if !slices.ContainsFunc(splitPlaces(name), isNotKind) {
			names = append(names, name)
		}
	}
	return names
}

func (s Sources) String() string { return strings.Join(s.names, ",") }

// First returns the first source, or "" if the list is empty.
func (s Sources) First() string {
	if len(s.names) == 0 {
		return ""
	}
	return s.names[0]
}

// Identify returns the first ID that is present, not blank and not a placeholder.
func (s Sources) Identify(e Envelope) (ID, bool) {
	found, _, ok := s.Search(e)
	return found, ok
}

// Search returns the first usable ID, like Identify. It also returns the first placeholder that it skipped, such as
// "undefined", or "" if there was none.
func (s Sources) Search(e Envelope) (found ID, placeholder string, ok bool) {
	for i, find := range s.finders {
		value, present := find(&e)
		if IsPlaceholder(value) {
			if placeholder == "" {
				placeholder = trimValue(value)
			}
			continue
		}

		if present && !IsBlank(value) {
			return s.FoundAt(s.names[i], value), placeholder, true
		}
	}

	return ID{}, placeholder, false
}

// FoundAt returns the ID of a value that was found at source. Only IDs from fallback sources carry the source's name.
func (s Sources) FoundAt(source, value string) ID {
	if source == s.First() {
		return ID{Value: value}
	}
	return ID{Source: source, Value: value}
}

// Candidates returns the ID that value would have at each source.
func (s Sources) Candidates(value string) (all []ID) {
	for _, name := range s.names {
		all = append(all, s.FoundAt(name, value))
	}
	return all
}

// CheckSource returns an error unless name is a valid entry of DEDUP_ID_FROM.
func CheckSource(name string) error {
	_, err := parseSource(name)
	return err
}

// parsePlace returns the finder for a single place, such as message-id, header:NAME or json:/POINTER.
func parsePlace(place string) (finder, error) {
	if err := checkTypos(place); err != nil {
		return nil, err
	}
	return finderOf(place)
}

// finderOf is parsePlace without the search for typos.
func finderOf(place string) (finder, error) {
	switch place {
	case "message-id":
		return func(e *Envelope) (string, bool) { return e.MessageID, true }, nil
	case "correlation-id":
		return func(e *Envelope) (string, bool) { return e.CorrelationID, true }, nil
	case PlaceRoutingKey:
		return func(e *Envelope) (string, bool) { return e.FirstRoutingKey, true }, nil
	case PlaceType:
		return func(e *Envelope) (string, bool) { return e.Type, true }, nil
	case SourceHash:
		return func(e *Envelope) (string, bool) { return Hash(*e).Value, true }, nil
	}

	kind, name, _ := strings.Cut(place, ":")
	switch {
	case kind == "header" && name != "":
		return func(e *Envelope) (string, bool) { return HeaderText(e.Headers[name]) }, nil
	case kind == "json" && name != "":
		part, err := ParsePart(name)
		if err != nil {
			return nil, fmt.Errorf("%q: %w", place, err)
		}
		return func(e *Envelope) (string, bool) { return part.find(e.Body) }, nil
	}

	return nil, fmt.Errorf(
		"%q is not an ID source; use message-id, correlation-id, routing-key, type, header:NAME, json:/POINTER or hash",
		place)
}

// HeaderText returns a header value as an ID. Only strings and integers have a text that all publishers agree on.
// The integer 0 counts as missing, see IsZeroNumber.
func HeaderText(value any) (string, bool) {
	switch v := value.(type) {
	case string:
		return v, true
	case []byte:
		return string(v), true
	case int8, int16, int32, int64, int, uint8, uint16, uint32, uint64:
		text := fmt.Sprint(v)
		return text, text != "0"
	}
	return "", false
}
