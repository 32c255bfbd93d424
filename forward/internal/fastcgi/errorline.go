package fastcgi

import (
	"errors"
	"html"
	"io"
	"net/http"
	"regexp"
	"strings"
)

// logPrefix is what php-fpm puts before each entry that it writes to stderr (sapi_cgi_log_message in fpm_main.c).
const logPrefix = "PHP message: "

var (
	// severe tells an error from the notices and deprecations that may be logged around it.
	severe = regexp.MustCompile(`(?i)\b(uncaught|critical|error|exception)\b`)
	// markup matches the tags of a report that is displayed with html_errors.
	markup = regexp.MustCompile(`</?b>|<br />`)
)

// ErrorLine returns the first line of the error that PHP reported during a [Transport.RoundTrip] with these results, or
// "". It omits the stack trace, which has the arguments of calls. The line is the script's text, and is not redacted.
func ErrorLine(response *http.Response, err error) string {
	if problem, ok := errors.AsType[*answerError](err); ok {
		return problem.answer.errorLine()
	}
	if err != nil {
		return ""
	}

	if body, ok := response.Body.(*answerBody); ok {
		return body.answer.errorLine()
	}
	return ""
}

// answerError is the Problem of a complete answer.
type answerError struct {
	error
	answer *Answer
}

func (e *answerError) Unwrap() error { return e.error }

// answerBody is the body of an answer without a Problem.
type answerBody struct {
	io.Reader
	answer *Answer
}

func (*answerBody) Close() error { return nil }

// errorLine prefers a fatal error, then the first severe entry on stderr, and then the last entry.
func (a *Answer) errorLine() string {
	if a.Fatal != nil {
		report := markup.ReplaceAllString(string(a.Fatal), "")
		return firstLine(html.UnescapeString(report))
	}

	line := ""
	for entry := range strings.SplitSeq(string(a.Stderr), logPrefix) {
		line = firstLine(entry)
		if severe.MatchString(line) {
			break
		}
	}
	return line
}

func firstLine(text string) string {
	line, _, _ := strings.Cut(strings.TrimSpace(text), "\n")
	line, _, _ = strings.Cut(line, "Stack trace:") // a logger may have joined the lines
	return strings.TrimRight(line, "; \r")
}
