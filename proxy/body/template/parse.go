package template

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"unicode/utf8"

	"rabbitonce/dedup/id"
	"rabbitonce/forward"
)

// Template is a parsed FORWARD_BODY. It is safe for concurrent use.
type Template struct {
	format  *Format
	slots   []slot
	tail    string // the text after the last placeholder
	fields  fieldTree
	secrets []string
}

// slot is a placeholder with the text before it.
type slot struct {
	before     string
	start, end int      // the placeholder's offsets in the setting
	name       string   // without braces and question mark
	path       []*field // nil except for {json:/POINTER}
	optional   bool
	whole      bool // it stands for a whole JSON value, and not for text in a string
}

var (
	formats = map[string]*Format{"form": &formFormat, "json": &jsonFormat, "xml": &xmlFormat}

	templateStart = regexp.MustCompile(`^(form:|xml:|json:\s*[{\[])`)
	// placeholder also matches one that is not closed. No JSON object begins like this.
	placeholder = regexp.MustCompile(`\{[A-Za-z?][^{}"\n]*\}?`)
	// inGraphQLQuery matches the text before a place in the string of the key "query".
	inGraphQLQuery = regexp.MustCompile(`(?s)^json:.*"query"\s*:\s*"(\\.|[^"\\])*$`)
)

// IsTemplate reports whether a value of FORWARD_BODY begins like a template.
func IsTemplate(setting string) bool { return templateStart.MatchString(setting) }

// Parse reads a template, including the prefix that names its format.
func Parse(setting string) (*Template, error) {
	if !IsTemplate(setting) {
		return nil, errors.New("a template begins with form:, xml:, json:{ or json:[")
	}
	if len(setting) > MaxSize {
		return nil, fmt.Errorf("the template has more than %d bytes: shorten it", MaxSize)
	}

	prefix, text, _ := strings.Cut(setting, ":")
	text = strings.TrimLeft(text, " \t\r\n")
	d := &draft{setting: setting, start: len(setting) - len(text), sample: []byte(setting)}
	if err := d.checkEncoding(); err != nil {
		return nil, err
	}
	if err := d.findSlots(); err != nil {
		return nil, err
	}

	values, err := formats[prefix].check(d)
	if err != nil {
		return nil, err
	}
	return d.finish(formats[prefix], values), nil
}

// Placeholders returns the names of the placeholders, without braces and question marks.
func (t *Template) Placeholders() (names []string) {
	for _, s := range t.slots {
		names = append(names, s.name)
	}
	return names
}

// ContentType returns the media type of the template's format.
func (t *Template) ContentType() string { return t.format.contentType }

// String hides the template.
func (t *Template) String() string { return "***" }

// filler overwrites placeholders for the check. It is legal in text, but not in an XML name or in an escape sequence.
const filler = "~"

// draft is a template that is being parsed. All offsets are those of the setting.
type draft struct {
	setting string
	start   int    // where the text after the prefix begins
	sample  []byte // the setting with its placeholders overwritten
	slots   []slot
	fields  fieldTree
}

func (d *draft) checkEncoding() error {
	for offset, r := range d.setting {
		if r == utf8.RuneError && !strings.HasPrefix(d.setting[offset:], "\ufffd") {
			return d.errorAt(offset, "a byte that is not UTF-8", "save it as UTF-8")
		}
	}
	return nil
}

func (d *draft) findSlots() error {
	for _, match := range placeholder.FindAllStringIndex(d.setting, -1) {
		s, err := d.parseSlot(match[0], match[1])
		if err != nil {
			return err
		}

		d.slots = append(d.slots, s)
		copy(d.sample[s.start:], strings.Repeat(filler, s.end-s.start))
	}
	return nil
}

func (d *draft) parseSlot(start, end int) (slot, error) {
	orLiteral := `. For the brace itself, write %7B in a form, \u007b in a JSON string, or &#123; in XML`
	if inGraphQLQuery.MatchString(d.setting[:start]) {
		orLiteral = `. The braces of a GraphQL query need jq, as in jq:{query: "...", variables: {mark: $mark}}`
	}

	name, closed := strings.CutSuffix(d.setting[start+1:end], "}")
	if !closed {
		return slot{}, d.errorAt(start, "a placeholder without its }", "close it, or put a JSON key in quotes"+orLiteral)
	}

	s := slot{start: start, end: end}
	s.name, s.optional = strings.CutPrefix(name, "?")

	if pointer, isJSON := strings.CutPrefix(s.name, "json:"); isJSON {
		_, err := id.ParsePart(pointer)
		if err != nil {
			return slot{}, d.errorAt(start, "an invalid placeholder", err.Error())
		}
		s.path = d.fields.add(pointer)
	}

	if !forward.IsBodyPlaceholder(s.name) {
		return slot{}, d.errorAt(start, "a placeholder that does not exist", "use {json:/POINTER}, {mark}, {id}, {queue}, "+
			"{routing-key}, {type}, {message-id}, {correlation-id}, {hash}, {login-token}, {login-password}, "+
			"{header:NAME} or {request-header:NAME}"+orLiteral)
	}
	return s, nil
}

// placeholderIn returns the offset of the first placeholder between two offsets.
func (d *draft) placeholderIn(start, end int) (offset int, found bool) {
	for offset = start; offset < end; offset++ {
		if d.sample[offset] != d.setting[offset] {
			return offset, true
		}
	}
	return 0, false
}

// errorAt describes a mistake. Lines and columns count characters from 1, including the prefix.
func (d *draft) errorAt(offset int, mistake, remedy string) error {
	before := d.setting[:offset]
	line := strings.Count(before, "\n") + 1
	lineStart := strings.LastIndexByte(before, '\n') + 1
	column := utf8.RuneCountInString(before[lineStart:]) + 1

	return fmt.Errorf("the template has %s at line %d, column %d: %s", mistake, line, column, remedy)
}

// finish turns a draft that has passed its format's check into a template.
func (d *draft) finish(f *Format, values []string) *Template {
	t := &Template{format: f, fields: d.fields, secrets: secretsOf(values)}

	position := d.start
	for _, s := range d.slots {
		s.before = f.literalEscapes.escape(d.setting[position:s.start])
		position = s.end

		t.slots = append(t.slots, s)
	}

	t.tail = f.literalEscapes.escape(d.setting[position:])
	return t
}
