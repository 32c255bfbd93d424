package fastcgi

import (
	"bytes"
	"net/http"
	"regexp"
	"slices"
)

// How php_error_cb (main/main.c) starts the report of an error that ends the script. The status is then still 200 if display_errors is
// on or output had begun. Without a php.ini, the report is displayed and not logged.
var (
	loggedFatals    = []string{"PHP Fatal error:  ", "PHP Parse error:  ", "PHP Recoverable fatal error:  "}
	displayedFatals = []string{
		"<b>Fatal error</b>:  ", "<b>Parse error</b>:  ", "<b>Recoverable fatal error</b>:  ",
		"\nFatal error: ", "\nParse error: ", "\nRecoverable fatal error: ", // without html_errors
	}
)

// reportEnd ends a displayed report, and tells it from a text that the script prints. A logged one may be cut off before it.
var reportEnd = regexp.MustCompile(` in .+ on line (<b>)?[0-9]`)

const (
	longestMark = 40                 // more than the length of any of these texts
	longestEnd  = 4096 + longestMark // with a path of PATH_MAX
)

// DisplaysFatal reports whether a body has PHP's report of a fatal error.
func DisplaysFatal(body []byte) bool {
	o := output{limit: longestMark, marks: displayedFatals}
	_, _ = o.Write(body)
	return o.ended
}

// output keeps the start of a stream of any length, and searches all of it for a fatal error.
type output struct {
	limit int
	marks []string

	start  []byte
	fatal  []byte // from the first mark on
	ended  bool   // reportEnd has followed that mark
	window []byte // the latest bytes, in which a mark or its end may have begun
}

func (o *output) Write(p []byte) (int, error) {
	o.start = o.appendUpToLimit(o.start, p)
	o.window = append(o.window, p...)

	if o.fatal != nil {
		o.fatal = o.appendUpToLimit(o.fatal, p)
	} else if at := o.firstMark(); at < len(o.window) {
		o.window = o.window[at:]
		o.fatal = o.appendUpToLimit(nil, o.window)
	}

	keep := longestMark
	if o.fatal != nil && !o.ended {
		o.ended = reportEnd.Match(o.window)
		keep = longestEnd
	}
	o.window = slices.Delete(o.window, 0, max(0, len(o.window)-keep))

	return len(p), nil
}

// firstMark returns the length of the window if it has no mark.
func (o *output) firstMark() int {
	first := len(o.window)
	for _, mark := range o.marks {
		if at := bytes.Index(o.window, []byte(mark)); at >= 0 {
			first = min(first, at)
		}
	}
	return first
}

func (o *output) appendUpToLimit(b, p []byte) []byte {
	return append(b, p[:min(len(p), o.limit-len(b))]...)
}

// Problem returns ErrScript or ErrFatal if a complete answer is not the one that the script meant to give, and otherwise nil.
func (a *Answer) Problem() error {
	// These are the answers of main in sapi/fpm/fpm/fpm_main.c. With fastcgi.logging off, nothing is on stderr.
	switch body := string(a.Body); {
	case a.Status == http.StatusNotFound && (body == "File not found.\n" || body == "No input file specified.\n"),
		a.Status == http.StatusNotFound && bytes.Contains(a.Stderr, []byte("Primary script unknown")),
		a.Status == http.StatusForbidden && body == "Access denied.\n" && bytes.Contains(a.Stderr, []byte(" script")):
		return ErrScript
	case a.Fatal != nil:
		return ErrFatal
	}
	return nil
}
