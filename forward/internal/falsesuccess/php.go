package falsesuccess

import (
	"bytes"
	"encoding/json"
	"net/http"
	"regexp"

	"rabbitonce/forward/internal/fastcgi"
)

// BeforeSourceCode returns the part of a body that precedes any PHP source code, and reports whether there is some.
// JSON has none, because it can only quote code.
func BeforeSourceCode(body []byte) (before []byte, found bool) {
	text := trim(body)

	switch {
	case startsWithPHPTag(text):
		return nil, true
	case StartsLikeJSON(text):
		return body, false
	}

	if !bytes.Contains(body, []byte("<?")) { // spares a success the expression
		return body, false
	}

	tag := laterPHPTag.FindIndex(body)
	if tag == nil {
		return body, false
	}
	return body[:tag[0]], true
}

// laterPHPTag matches PHP's long and short opening tags, but no processing instruction of XML.
var laterPHPTag = regexp.MustCompile(`<\?((?i:php)|[\s=$/#])`)

// startsWithPHPTag also knows the short tags, which PHP sends as text unless short_open_tag is on.
func startsWithPHPTag(text []byte) bool {
	return hasPrefixFold(text, "<?") && !hasPrefixFold(text, "<?xml")
}

// isSourceCode reports whether the web server has sent a script instead of running it. A script may begin with markup.
// But a handler's own page may have a stray tag too, so a later tag counts only if the answer is a file.
func (a *Answer) isSourceCode(text []byte) bool {
	if startsWithPHPTag(text) {
		return true
	}

	_, hasLaterTag := BeforeSourceCode(text)
	return hasLaterTag && len(a.headerValue("Last-Modified")) > 0
}

// displaysFatalError needs the untrimmed body, because a report in plain text begins with a line break.
func (a *Answer) displaysFatalError() bool {
	return a.mayDisplayError(trim(a.Body)) && fastcgi.DisplaysFatal(a.Body)
}

// mayDisplayError reports whether the text may contain an error message that PHP printed. Valid JSON can only quote one.
func (a *Answer) mayDisplayError(text []byte) bool {
	if a.IsCut && StartsLikeJSON(text) {
		return false
	}
	return bytes.Contains(text, []byte(" on line ")) && !json.Valid(text)
}

// hasEarlyOutput reports whether PHP may have sent its default status before the script could set another.
func (a *Answer) hasEarlyOutput(text []byte) bool {
	if a.Status != http.StatusOK {
		return false
	}

	warning := []byte("headers already sent")
	isDisplayed := a.mayDisplayError(text) && bytes.Contains(text, warning)
	return isDisplayed || bytes.Contains(a.Stderr, warning)
}

// phpWarning matches a report after which the script goes on, with or without html_errors.
var phpWarning = regexp.MustCompile(`(?s)(<br />\s*<b>|PHP )?(Warning|Notice|Deprecated|Strict Standards)(</b>)?: ` +
	`.*? on line (<\w+>)?\d+(</\w+>)?(<br />)?`)

// withoutWarnings returns what a script itself has printed.
func (a *Answer) withoutWarnings(text []byte) []byte {
	if !a.mayDisplayError(text) {
		return text
	}
	return trim(phpWarning.ReplaceAll(text, []byte(" ")))
}
