package falsesuccess

import (
	"bytes"
	"encoding/json"
	"regexp"
	"unicode"
	"unicode/utf8"
)

// Do not let these lists grow. On 399 model-labelled texts of public handlers, they kept three of four failures, and doubted
// one success in a hundred. Stricter rules kept little more, and doubted a sixth to two thirds of the successes.
var (
	troubleWords = vocabulary{
		whole: []string{
			"err", "erreur", "denied", "wrong", "bad", "missing", "required", "must", "not", "cannot", "unable", "exception",
			"sorry", "please", "maintenance", "false",
		},
		starts: []string{"erro", "fail", "invalid", "inválid", "unauthori", "ошибк"},
		parts:  []string{"n't", "n’t", "失败", "❌"},
	}
	successWords = vocabulary{
		whole: []string{
			"ok", "done", "true", "saved", "created", "added", "updated", "deleted", "inserted", "received", "processed", "accepted", "sent",
		},
		starts: []string{"succes", "suces", "complet", "thank", "éxito", "correct", "успе"},
		parts:  []string{"成功", "完成", "✅"},
	}
)

// judgedWords is how many words of a text count.
const judgedWords = 10

var (
	// noTrouble matches a count of zero, but not an error code such as "Error: 0", nor "v1.0 failed".
	noTrouble = regexp.MustCompile(`(?i)(^|[\s(>,;:=])(0|no) +` + counted + // no errors
		`|\b(errors|failures|exceptions) *: *0\b` + // Errors: 0
		`|\d[\s,;]+` + counted + ` *: *0\b` + // saved: 3, failed: 0
		`|\b` + counted + `\]? *=>? *(0|false)\b`) // error=0, and PHP's [error] => 0
	// fragmentStart matches how HTML without a page around it begins. Any other tag begins XML.
	fragmentStart = regexp.MustCompile(`(?i)^<(p|b|i|br|hr|div|span|pre|h[1-6]|font|strong|em|center|ul|table)[\s/>]`)
	// objectStart tells JSON from other texts in braces, such as a dictionary of Python.
	objectStart = regexp.MustCompile(`^\{\s*["}]`)
)

const counted = `(err\w*|fail\w*|invalid|missing|bad|denied|exceptions?)`

// vocabulary has words in lower case.
type vocabulary struct {
	whole  []string
	starts []string // of a word
	parts  []string // anywhere in a word, as in a language without blanks
}

// find returns where a word of the vocabulary begins in word, or -1.
func (v *vocabulary) find(word []byte) int {
	for _, whole := range v.whole {
		if string(word) == whole {
			return 0
		}
	}
	for _, start := range v.starts {
		if bytes.HasPrefix(word, []byte(start)) {
			return 0
		}
	}
	for _, part := range v.parts {
		if at := bytes.Index(word, []byte(part)); at >= 0 {
			return at
		}
	}
	return -1
}

// reportsTrouble reports whether a body in plain text has a word of trouble before any word of success. That is any body but
// a JSON object or list, XML or a web page, whatever its content type: Express, Flask and PHP call any text HTML.
func (a *Answer) reportsTrouble(text []byte) bool {
	if bytes.HasPrefix(text, []byte(`{"`)) {
		return false
	}

	// The later steps cost more, and an ordinary success needs none of them.
	return beginsWithTrouble(text) && a.isPlainText(text) && beginsWithTrouble(noTrouble.ReplaceAll(text, []byte(" ")))
}

func (a *Answer) isPlainText(text []byte) bool {
	switch {
	case objectStart.Match(text), isWebPage(text):
		return false
	case hasPrefixFold(text, "["): // as does "[ERROR] no database"
		return !a.IsCut && !json.Valid(text)
	case hasPrefixFold(text, "<"):
		return fragmentStart.Match(text) && !isXML(text)
	default:
		return true
	}
}

func beginsWithTrouble(text []byte) bool {
	var buffer [64]byte // spares all but the longest words an allocation

	for range judgedWords {
		var word []byte
		word, text = nextWord(text)
		if len(word) == 0 {
			return false
		}

		lower := buffer[:0]
		for _, letter := range string(word) {
			lower = utf8.AppendRune(lower, unicode.ToLower(letter))
		}
		if string(bytes.TrimRight(lower, "0123456789")) == "ok" {
			return false
		}

		troubleAt := troubleWords.find(lower)
		successAt := successWords.find(lower)
		if troubleAt >= 0 || successAt >= 0 {
			return successAt < 0 || troubleAt >= 0 && troubleAt < successAt
		}
	}
	return false
}

// nextWord returns the first word outside of tags, and the text after it. The word is empty at the text's end.
func nextWord(text []byte) (word, rest []byte) {
	for len(text) > 0 {
		first, size := utf8.DecodeRune(text)

		switch {
		case first == '❌', first == '✅':
			return text[:size], text[size:]
		case isInWord(first):
			return cutWord(text)
		case opensTag(text):
			_, text, _ = bytes.Cut(text, []byte(">"))
		default:
			text = text[size:]
		}
	}
	return nil, nil
}

// cutWord splits a text after the word with which it begins. An apostrophe belongs to that only in "n't".
func cutWord(text []byte) (word, rest []byte) {
	end := bytes.IndexFunc(text, func(r rune) bool { return !isInWord(r) })
	if end < 0 {
		return text, nil
	}

	for _, ending := range []string{"'t", "’t"} {
		if hasPrefixFold(text[end:], ending) {
			end += len(ending)
		}
	}
	return text[:end], text[end:]
}

func isInWord(r rune) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) }

func opensTag(text []byte) bool {
	if len(text) < 2 || text[0] != '<' {
		return false
	}
	return text[1] == '/' || text[1] == '!' || unicode.IsLetter(rune(text[1]))
}
