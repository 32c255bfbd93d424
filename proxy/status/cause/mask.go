// Package cause masks what varies between the messages that have failed with one error.
package cause

import (
	"regexp"
	"strings"
	"unicode"
)

const mask = "*"

// Message is what Mask needs to know of the message that has failed.
type Message struct {
	ID       string
	HasValue func(text string) bool // reports whether text is a value in the body, as opposed to a field's name
}

// alphanumeric matches a digit or a letter, except in scripts that put no spaces around a number.
const alphanumeric = `(?:\pN|[^\PL\p{Han}\p{Hiragana}\p{Katakana}\p{Hangul}\p{Thai}\p{Lao}\p{Khmer}\p{Myanmar}ー])`

var (
	// wordPattern includes the punctuation inside an ID, a number, a time or an address.
	wordPattern = regexp.MustCompile(alphanumeric + `+(?:[-_.:@+]` + alphanumeric + `+)*`)
	quotation   = regexp.MustCompile(`"[^"]+"|\B'[^']+'|[“„«「‘][^“”»」’]+[“”»」’]|\([^()]+\)|\[[^\[\]]+\]`)

	// capitalizedWords matches two to six of them in a row. Words of scripts without capitals count too.
	capitalizedWords = regexp.MustCompile(`[\p{Lu}\p{Lo}][\pL'’-]*( [\p{Lu}\p{Lo}][\pL'’-]*){1,5}`)

	numberedName = regexp.MustCompile(`^[A-Za-z_]{2,}[A-Za-z]\d{1,2}(_[a-z_]+|[A-Z][a-z]{2,})?$`) // address_line1
	dottedName   = regexp.MustCompile(`^[A-Za-z_]+([.:](\d+|[A-Za-z_]+\d{0,2}))+$`)               // items.0.sku
	nameSegment  = regexp.MustCompile(`\w+`)

	errorCode        = regexp.MustCompile(`^(E|ERR|ORA)[-_]?\d{2,5}$`)
	leadingErrorCode = regexp.MustCompile(`^[A-Z][A-Z_]*-?\d{2,5}$`) // within a sentence, this is more likely an ID
	errorCodeLabel   = regexp.MustCompile(`(?i)(sqlstate|errno|error.?code|\[code|[{,] ?"code)[ :=\["]*$`)

	signedMask  = regexp.MustCompile(`(^|[\s(\[:='"])[-+−]\*`)
	groupedMask = regexp.MustCompile(`\*(,\*)+`) // from 1,200
	maskedDate  = regexp.MustCompile(
		`(\b(Mon|Tue|Wed|Thu|Fri|Sat|Sun),? )?(\* )?\b(Jan|Feb|Mar|Apr|May|Jun|Jul|Aug|Sep|Oct|Nov|Dec) \*`)
)

// Mask puts * in place of IDs, numbers, times, addresses, and values quoted from the message. It keeps error codes and
// the names of fields.
func Mask(text string, message Message) string {
	masked := message.maskQuotations(text)
	masked = capitalizedWords.ReplaceAllStringFunc(masked, message.maskFullName)
	masked = message.maskWords(masked)
	masked = signedMask.ReplaceAllString(masked, "${1}"+mask)
	masked = groupedMask.ReplaceAllString(masked, mask)
	masked = maskedDate.ReplaceAllString(masked, mask)

	// A number that stands alone is probably an error code.
	nothingLeft := !strings.ContainsFunc(masked, unicode.IsLetter)
	if nothingLeft && !message.has(text) {
		return text
	}
	return masked
}

// has reports whether text is the message's ID or one of its values.
func (m Message) has(text string) bool { return text == m.ID || m.HasValue(text) }

// maskQuotations masks the message's values where they stand in quotes or brackets.
func (m Message) maskQuotations(text string) string {
	return quotation.ReplaceAllStringFunc(text, func(quoted string) string {
		runes := []rune(quoted)
		opening := string(runes[0])
		inner := string(runes[1 : len(runes)-1])
		closing := string(runes[len(runes)-1])

		if m.has(inner) {
			return opening + mask + closing
		}
		return opening + m.maskQuotations(inner) + closing
	})
}

// maskFullName masks the longest part of a phrase that is one of the message's values, as in "Customer Ann Lee". A single
// word stays, because it may well name the error.
func (m Message) maskFullName(phrase string) string {
	words := strings.Fields(phrase)

	for length := len(words); length >= 2; length-- {
		for start := 0; start+length <= len(words); start++ {
			name := strings.Join(words[start:start+length], " ")
			if m.HasValue(name) {
				return strings.Replace(phrase, name, mask, 1)
			}
		}
	}
	return phrase
}

// maskWords applies maskWord to each word of text.
func (m Message) maskWords(text string) string {
	var masked strings.Builder
	copied := 0
	for _, bounds := range wordPattern.FindAllStringIndex(text, -1) {
		start := bounds[0]
		end := bounds[1]

		masked.WriteString(text[copied:start])
		masked.WriteString(m.maskWord(text[start:end], text[:start]))
		copied = end
	}

	return masked.String() + text[copied:]
}

// maskWord returns a word as it is, or masked if it varies between messages. before is the text that precedes it.
func (m Message) maskWord(word, before string) string {
	switch {
	case word == m.ID, strings.Contains(word, "@"):
		return mask
	case !strings.ContainsFunc(word, unicode.IsDigit):
		return word
	}

	isPath := dottedName.MatchString(word)
	mayTellCause := isPath || numberedName.MatchString(word) || isErrorCode(word, before)
	switch {
	case !mayTellCause, m.HasValue(word):
		return mask
	case isPath:
		return nameSegment.ReplaceAllStringFunc(word, func(segment string) string { return m.maskWord(segment, before) })
	default:
		return word
	}
}

// isErrorCode recognises an error code by its spelling, or by the text before it.
func isErrorCode(word, before string) bool {
	const maxLabelLength = 16
	label := before[max(len(before)-maxLabelLength, 0):]

	isFirstWord := !strings.ContainsFunc(before, unicode.IsLetter)
	if isFirstWord && leadingErrorCode.MatchString(word) {
		return true
	}
	return errorCode.MatchString(word) || errorCodeLabel.MatchString(label)
}
