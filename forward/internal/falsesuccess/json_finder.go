package falsesuccess

import "bytes"

// keptOfMember is how much of a member is judged. That is more than any name and value that decide.
const keptOfMember = 48

// JSONErrorFinder follows the members of a JSON object, or of the objects in a list of JSON-RPC answers, as they arrive.
// Any other list is data. The zero value is ready for use.
//
// encoding/json would allocate for every success, and would refuse an error that breaks off. The finder does not validate.
type JSONErrorFinder struct {
	hasEnded bool // the rest of the text cannot matter
	found    bool

	isList    bool
	depth     int // of brackets and braces
	inString  bool
	isEscaped bool // the last byte was a backslash in a string

	object members
	member [keptOfMember]byte // the start of the current one, without white space outside its strings
	length int                // of that start
}

// Write follows the next part of the text. It never fails.
func (f *JSONErrorFinder) Write(part []byte) (int, error) {
	f.scan(part)
	return len(part), nil
}

// Found reports whether the text has reported an error. Call it after the last Write.
func (f *JSONErrorFinder) Found() bool {
	if !f.hasEnded { // the text broke off
		f.endObject()
	}
	return f.found
}

func (f *JSONErrorFinder) scan(part []byte) {
	for _, c := range part {
		switch {
		case f.hasEnded:
			return
		case f.inString:
			f.inString = c != '"' || f.isEscaped
			f.isEscaped = c == '\\' && !f.isEscaped
			f.keep(c)
		case isSpace(c):
		case f.depth < f.memberDepth():
			f.scanOutside(c)
		default:
			f.scanMember(c)
		}
	}
}

func (f *JSONErrorFinder) memberDepth() int {
	if f.isList {
		return 2
	}
	return 1
}

// scanOutside takes a byte before the object, or between the objects of a list.
func (f *JSONErrorFinder) scanOutside(c byte) {
	isInByteOrderMark := c == 0xef || c == 0xbb || c == 0xbf

	switch {
	case c == '{':
		f.depth++
	case c == '[' && f.depth == 0:
		f.isList = true
		f.depth++
	case c == ',' && f.isList, isInByteOrderMark:
	default:
		f.hasEnded = true
	}
}

// scanMember takes a byte inside the object, but outside any string.
func (f *JSONErrorFinder) scanMember(c byte) {
	switch c {
	case '"':
		f.inString = true
	case '{', '[':
		f.depth++
	case '}', ']':
		f.depth--
	}

	switch {
	case f.depth < f.memberDepth():
		f.endObject()
	case f.depth == f.memberDepth() && c == ',':
		f.endMember()
	default:
		f.keep(c)
	}
}

func (f *JSONErrorFinder) keep(c byte) {
	if f.length < keptOfMember {
		f.member[f.length] = c
		f.length++
	}
}

func (f *JSONErrorFinder) endMember() {
	text, hasQuote := bytes.CutPrefix(f.member[:f.length], []byte(`"`))
	name, value, hasValue := bytes.Cut(text, []byte(`":`))
	if hasQuote && hasValue {
		f.object.add(name, value)
	}
	f.length = 0
}

func (f *JSONErrorFinder) endObject() {
	f.endMember()

	isData := f.isList && !f.object.isRPC
	f.found = f.object.showError() && !isData
	f.hasEnded = f.found || isData || !f.isList
	f.object = members{}
}

func isSpace(c byte) bool { return c == ' ' || c == '\n' || c == '\r' || c == '\t' }
