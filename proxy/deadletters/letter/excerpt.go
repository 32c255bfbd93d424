package letter

import (
	"regexp"
	"slices"
	"sort"
	"strings"
	"unicode/utf8"

	"rabbitonce/dedup"
	"rabbitonce/proxy/broker/republish"
)

// How much of a text an Excerpt has, in bytes.
const (
	shortExcerpt = 120
	longExcerpt  = 800 // of an unknown outcome, whose work the operator must look for in the service
)

// cutMark stands where a text was cut.
const cutMark = "…"

// Excerpt is what a list shows of a dead letter's content. Its texts have no line breaks.
type Excerpt struct {
	Before, Match, After string // the match of a search with the text around it, if there is one
	BodyStart            string // "" if the match is in the body, or the body is binary
	IsPartial            bool   // the body has more text than this
}

// ExcerptOf returns the start of the body, or the first match of searchText, which may be "". If the match is outside
// the body, it returns both.
func ExcerptOf(dead republish.DeadLetter, searchText string) Excerpt {
	length := shortExcerpt
	if HasReason(dead, dedup.ReasonUnknownOutcome) {
		length = longExcerpt
	}

	var excerpt Excerpt
	if searchText != "" {
		term := newSearchTerm(searchText)
		match, partOfBody := term.searchBody(Original(dead))
		if match == Selected {
			excerpt = term.excerpt(length, partOfBody)
			excerpt.IsPartial = strings.HasPrefix(excerpt.Before, cutMark) || strings.HasSuffix(excerpt.After, cutMark)
			return excerpt
		}
		excerpt = term.excerpt(length, searchedFields(dead)...)
	}

	start := firstBytes(unpack(Original(dead)).Content, length+utf8.UTFMax) // the last character may be incomplete
	if isText := !slices.Contains(start, 0); isText {
		excerpt.BodyStart = readableLetters(firstBytesOnOneLine(repairUTF8(string(start)), length))
		excerpt.IsPartial = strings.HasSuffix(excerpt.BodyStart, cutMark)
	}
	return excerpt
}

// valueDelimiters end a value in JSON, XML, form fields or a sentence.
const valueDelimiters = `"<>&=,;:{}[]`

// Value returns the whole value that contains the match, such as "Acme Labs" for "Acme", or "" without a match.
func (e Excerpt) Value() string {
	if e.Match == "" {
		return ""
	}

	before := e.Before[strings.LastIndexAny(e.Before, valueDelimiters)+1:]
	after := e.After
	if end := strings.IndexAny(after, valueDelimiters); end >= 0 {
		after = after[:end]
	}

	return strings.TrimSpace(before + e.Match + after)
}

// excerpt returns the first match in texts with about length bytes around it. It undoes as many escapes as the match
// allows.
func (t searchTerm) excerpt(length int, texts ...string) Excerpt {
	contains := func(part string) bool { return strings.Contains(fold(part), string(t)) }

	for _, text := range texts {
		for _, decoded := range slices.Backward(decodings(text)) {
			if !contains(decoded) {
				continue
			}

			// Folding changes the lengths of characters, so an index into the folded text would be of no use.
			end := sort.Search(len(decoded), func(i int) bool { return contains(decoded[:i]) })
			start := sort.Search(end, func(i int) bool { return !contains(decoded[i+1 : end]) })

			return Excerpt{
				Before: lastBytesOnOneLine(decoded[:start], length/2),
				Match:  onOneLine(decoded[start:end]),
				After:  firstBytesOnOneLine(decoded[end:], length/2),
			}
		}
	}

	return Excerpt{}
}

func firstBytesOnOneLine(text string, n int) string {
	if len(text) > n {
		text = text[:n] + cutMark
	}
	return onOneLine(text)
}

func lastBytesOnOneLine(text string, n int) string {
	if len(text) > n {
		text = cutMark + text[len(text)-n:]
	}
	return onOneLine(text)
}

var blanks = regexp.MustCompile(`\s+`)

// onOneLine also drops a character that a cut has split.
func onOneLine(text string) string {
	return blanks.ReplaceAllString(strings.ToValidUTF8(text, ""), " ")
}
