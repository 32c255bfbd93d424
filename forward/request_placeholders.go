package forward

import (
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

// template is a text with placeholders for values of a message: {id}, and the places that an ID can come from.
type template []templatePart

// templatePart is literal text followed by a placeholder. The last part of a template has no placeholder.
type templatePart struct {
	literal     string
	placeholder string // without braces
}

var (
	textInBraces = regexp.MustCompile(`\{[^{}]*\}`)
	// placeholderName tells a misspelled placeholder from other text in braces, such as JSON in a header value.
	placeholderName = regexp.MustCompile(`^[A-Za-z_-]+$|^header:|^json:`)
	// jsonPlace matches json: with a valid pointer (RFC 6901).
	jsonPlace = regexp.MustCompile(`^json:/(?:[^~]|~[01])*$`)

	errPlaceholder = errors.New("has a placeholder that does not exist: use {queue}, {id}, {routing-key}, {type}, " +
		"{message-id}, {correlation-id}, {header:NAME}, {json:/POINTER}, {mark} or {hash}")
	// In a URL, braces may belong to the application's own syntax.
	errURLPlaceholder = fmt.Errorf("%w, and write literal braces as %%7B and %%7D", errPlaceholder)

	errNoURL = errors.New("cannot build the URL for this message")
)

// parseTemplate parses a text and fills in {queue}, which is the same for all messages. Text in braces that is not a
// placeholder stays literal and is listed in unknown.
func parseTemplate(text, queue string, escape func(string) string) (parsed template, unknown []string) {
	literal := "" // the text since the last placeholder
	position := 0

	for _, match := range textInBraces.FindAllStringIndex(text, -1) {
		start := match[0]
		end := match[1]
		literal += text[position:start]
		position = end

		name := text[start+1 : end-1] // without the braces
		switch {
		case name == "queue":
			literal += escape(queue)
		case isMessagePlaceholder(name):
			parsed = append(parsed, templatePart{literal: literal, placeholder: name})
			literal = ""
		default:
			unknown = append(unknown, name)
			literal += "{" + name + "}"
		}
	}

	parsed = append(parsed, templatePart{literal: literal + text[position:]})
	return parsed, unknown
}

// isMessagePlaceholder reports whether {name} stands for a value of the message. {routing_key} is another spelling of {routing-key}.
func isMessagePlaceholder(name string) bool {
	switch name {
	case "id", "mark", "routing-key", "routing_key", "type", "message-id", "correlation-id", "hash":
		return true
	}

	if header, ok := strings.CutPrefix(name, "header:"); ok {
		return header != ""
	}
	return jsonPlace.MatchString(name)
}

// expand replaces each placeholder with the result of value.
func (t template) expand(value func(placeholder string) string) string {
	var b strings.Builder
	for _, part := range t {
		b.WriteString(part.literal)
		if part.placeholder != "" {
			b.WriteString(value(part.placeholder))
		}
	}
	return b.String()
}

// fillHeader inserts the escaped values of a message. A result of more than maxCustomValue bytes may be incomplete.
func (t template) fillHeader(r *Request) string {
	return t.expand(func(name string) string { return encodeValue(cutAbove(r.placeholderValue(name), maxCustomValue)) })
}

// fillQuery inserts escaped values. A result of more than maxURI bytes may be incomplete.
func (t template) fillQuery(valueOf func(name string) string) string {
	return t.expand(func(name string) string { return url.QueryEscape(cutAbove(valueOf(name), maxURI)) })
}

// fillPath is like fillQuery, but inserts each value as one path segment. The error describes the first unusable value.
func (t template) fillPath(valueOf func(name string) string) (string, error) {
	var firstErr error
	path := t.expand(func(name string) string {
		value := valueOf(name)
		if firstErr == nil {
			firstErr = checkSegment(name, value)
		}

		return url.PathEscape(cutAbove(value, maxURI))
	})

	return path, firstErr
}

// cutAbove shortens a value that exceeds limit, so that it still does. Escaping all of it could triple a huge value.
func cutAbove(value string, limit int) string { return value[:min(len(value), limit+1)] }

// needsID reports whether the template has a placeholder that is empty for a message without an ID.
func (t template) needsID() bool {
	return slices.ContainsFunc(t, func(part templatePart) bool { return part.placeholder == "id" || part.placeholder == "mark" })
}

// sample inserts a harmless letter for each placeholder, so that the literal text can be validated.
func (t template) sample() string {
	return t.expand(func(string) string { return "x" })
}

// String returns the text with its placeholders in braces.
func (t template) String() string {
	return t.expand(func(name string) string { return "{" + name + "}" })
}

func (t template) placeholders() (names []string) {
	for _, part := range t {
		if part.placeholder != "" {
			names = append(names, part.placeholder)
		}
	}
	return names
}

// placeholderValue returns the message's value for {name}, or "" if it has none.
func (r *Request) placeholderValue(name string) string {
	switch name {
	case "routing-key", "routing_key":
		return r.RoutingKey
	case "type":
		return r.Type
	case "id":
		return r.IdempotencyKey
	case "mark":
		return Mark(r.RecordKey)
	case "message-id":
		return r.MessageID
	case "correlation-id":
		return r.CorrelationID
	}

	header, isHeader := strings.CutPrefix(name, "header:")
	switch {
	case isHeader && r.Headers[header] != nil:
		return valueText(r.Headers[header])
	case !isHeader && r.Message != nil:
		return r.Message.ValueAt(name)
	default:
		return ""
	}
}

// caseHint returns a hint for the operator if {header:NAME} is empty, but the message has that header in another letter
// case. Otherwise it returns "".
func (r *Request) caseHint(placeholder string) string {
	name, isHeader := strings.CutPrefix(placeholder, "header:")
	if !isHeader || r.Headers[name] != nil {
		return ""
	}

	for other := range r.Headers {
		if other != name && strings.EqualFold(other, name) {
			return "there is " + other + ": case counts"
		}
	}
	return ""
}

// checkSegment refuses a value that would not stay one path segment. Some servers resolve . and .. after they decode
// slashes.
func checkSegment(name, value string) error {
	if value == "" {
		return fmt.Errorf("%w: it has no value for {%s}", errNoURL, name)
	}

	isSlash := func(r rune) bool { return r == '/' || r == '\\' }
	for part := range strings.FieldsFuncSeq(value, isSlash) {
		if part == "." || part == ".." {
			return fmt.Errorf("%w: {%s} contains the path segment %q", errNoURL, name, part)
		}
	}
	return nil
}
