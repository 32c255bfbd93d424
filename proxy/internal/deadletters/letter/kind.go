package letter

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"html"
	"regexp"
	"strings"
	"unicode"

	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/republish"
)

// Kind is what the dead letters of one group have in common.
type Kind struct {
	Reason string
	Status int    // the HTTP status of the last response, or 0
	Cause  string // with * in place of IDs, numbers and addresses
}

// KindOf returns the values by which a dead letter is grouped.
func KindOf(dead republish.DeadLetter) Kind {
	// Mask before shortening. Otherwise the place of the cut would depend on the lengths of the numbers.
	masked := maskVariableWords(fullCause(dead), dead.ID)

	return Kind{
		Reason: republish.Shorten(dead.Reason),
		Status: Status(dead),
		Cause:  answer.FirstLine(masked),
	}
}

// Key returns the 8 hexadecimal digits by which an operator selects the group.
func (k Kind) Key() string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %d %q", k.Reason, k.Status, k.Cause))
	return hex.EncodeToString(sum[:4])
}

// Cause returns the title or the first line of the service's response, or else of the error, shortened for a list.
func Cause(dead republish.DeadLetter) string {
	return strings.Clone(answer.FirstLine(fullCause(dead)))
}

// A response is cut after 1 KiB, so it cannot be parsed as JSON or HTML.
var (
	htmlTitle = regexp.MustCompile(`(?is)<(?:title|h1)[^>]*>\s*([^<\s][^<]*)`)
	jsonTitle = regexp.MustCompile(`"(?:title|message|error|detail)"\s*:\s*"((?:[^"\\]|\\.)+)"`)
)

// fullCause reduces the service's response, or else the error, to one line of any length.
func fullCause(dead republish.DeadLetter) string {
	text := cmp.Or(Annotation(dead, "response"), Annotation(dead, "error"))
	text = strings.TrimSpace(text)

	switch {
	case strings.HasPrefix(text, "<"): // HTML
		if match := htmlTitle.FindStringSubmatch(text); match != nil {
			text = html.UnescapeString(match[1])
		}
	case strings.HasPrefix(text, "{"), strings.HasPrefix(text, "["): // JSON
		if titles := joinJSONTitles(text); titles != "" {
			text = titles
		}
	default:
		text, _, _ = strings.Cut(text, "\n")
	}

	return strings.Join(strings.Fields(text), " ") // collapses white space
}

// joinJSONTitles joins the first members of a JSON response that describe an error. It returns "" if there are none.
func joinJSONTitles(response string) string {
	const maxTitles = 3

	var titles []string
	for _, match := range jsonTitle.FindAllStringSubmatch(response, maxTitles) {
		titles = append(titles, unescapeJSON(match[1]))
	}

	return strings.Join(titles, ": ")
}

// wordPattern matches letters and digits, with the punctuation inside an ID, a number, a time or an address.
var wordPattern = regexp.MustCompile(`[\pL\pN]+(?:[-_.:@+][\pL\pN]+)*`)

// maskVariableWords puts * in place of the words that vary between messages: the ID, addresses, and words with a digit.
func maskVariableWords(text, messageID string) string {
	return wordPattern.ReplaceAllStringFunc(text, func(word string) string {
		if word == messageID || strings.Contains(word, "@") || strings.ContainsFunc(word, unicode.IsDigit) {
			return "*"
		}
		return word
	})
}

// unescapeJSON undoes the escapes of a JSON string that is given without its quotes.
func unescapeJSON(escaped string) string {
	text := escaped
	_ = json.Unmarshal([]byte(`"`+escaped+`"`), &text) // an invalid string leaves text unchanged
	return text
}
