package id

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// SourceHash is the source that identifies a message by its content, and so always finds an ID.
const SourceHash = "hash"

// Envelope holds the parts of a message that an ID can be read from.
type Envelope struct {
	MessageID, CorrelationID, Type, Exchange, RoutingKey string
	Headers                                              map[string]any
	Body                                                 []byte
}

// Sources is the parsed DEDUP_ID_FROM: where to look for an ID, in order. The zero value finds none.
type Sources struct {
	names    []string
	finders  []finder // one per name
	problems []string
}

// finder reads one source. For the number 0 it returns the text and false.
type finder func(*Envelope) (value string, found bool)

// ParseSources parses DEDUP_ID_FROM. It skips invalid entries and reports them in Problems.
func ParseSources(text string) (s Sources) {
	for name := range strings.SplitSeq(text, ",") {
		name = strings.TrimSpace(name)
		switch find, err := parseSource(name); {
		case err != nil:
			s.problems = append(s.problems, err.Error())
		case slices.Contains(s.names, name):
			s.problems = append(s.problems, fmt.Sprintf("%q is listed twice", name))
		case slices.Contains(s.names, SourceHash):
			s.problems = append(s.problems, fmt.Sprintf("%q comes after hash, which always finds an ID; put hash last", name))
		default:
			s.names, s.finders = append(s.names, name), append(s.finders, find)
		}
	}
	return s
}

// EnvDecode implements the decoder of go-envconfig.
func (s *Sources) EnvDecode(text string) error {
	*s = ParseSources(text)
	return nil
}

// Problems describes the invalid entries.
func (s Sources) Problems() []string { return s.problems }

func (s Sources) String() string { return strings.Join(s.names, ",") }

// First returns the first source, or "" if the list is empty.
func (s Sources) First() string { return cmp.Or(s.names...) }

// Identify returns the first ID that is present, not blank and not a placeholder.
func (s Sources) Identify(e Envelope) (ID, bool) {
	found, _, ok := s.Search(e)
	return found, ok
}

// Search is like Identify, and also returns the first placeholder that it skipped, or "".
func (s Sources) Search(e Envelope) (found ID, placeholder string, ok bool) {
	for i, find := range s.finders {
		switch value, ok := find(&e); {
		case IsPlaceholder(value):
			placeholder = cmp.Or(placeholder, trimValue(value))
		case ok && !IsBlank(value):
			return s.FoundAt(s.names[i], value), placeholder, true
		}
	}
	return ID{}, placeholder, false
}

// FoundAt returns the ID of a value that was found at source.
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

func parsePlace(name string) (finder, error) {
	if err := checkTypos(name); err != nil {
		return nil, err
	}
	switch kind, rest, _ := strings.Cut(name, ":"); {
	case name == "message-id":
		return func(e *Envelope) (string, bool) { return e.MessageID, true }, nil
	case name == "correlation-id":
		return func(e *Envelope) (string, bool) { return e.CorrelationID, true }, nil
	case name == SourceHash:
		return func(e *Envelope) (string, bool) { return Hash(*e).Value, true }, nil
	case kind == "header" && rest != "":
		return func(e *Envelope) (string, bool) { return HeaderText(e.Headers[rest]) }, nil
	case kind == "json" && rest != "":
		part, err := ParsePart(rest)
		if err != nil {
			return nil, fmt.Errorf("%q: %w", name, err)
		}
		return func(e *Envelope) (string, bool) { return part.find(e.Body) }, nil
	}
	return nil, fmt.Errorf("%q is not an ID source; use message-id, correlation-id, header:NAME, json:/POINTER or hash", name)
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
