package fastcgi

import (
	"bytes"
	"net/http"
	"regexp"
	"slices"
)

// How php_error_cb (main/main.c) starts the report of an error that ends the script. The status is then still 200 if
// display_errors is on or output had begun. Without a php.ini, the report is displayed and not logged.
var (
	loggedFatals    = []string{"PHP Fatal error:  ", "PHP Parse error:  ", "PHP Recoverable fatal error:  "}
	displayedFatals = []string{
		"<b>Fatal error</b>:  ", "<b>Parse error</b>:  ", "<b>Recoverable fatal error</b>:  ",
		"\nFatal error: ", "\nParse error: ", "\nRecoverable fatal error: ", // without html_errors
	}
)

// reportEnd matches the end of a displayed report, which tells the report from similar text that a script prints.
// It is not required on stderr, where a report may be cut off.
var reportEnd = regexp.MustCompile(` in .+ on line (<b>)?[0-9]`)

const (
	maxMarkerLength    = 40                     // more than the length of any text in loggedFatals and displayedFatals
	maxReportEndLength = 4096 + maxMarkerLength // with a path of PATH_MAX
)

// DisplaysFatal reports whether a body has PHP's report of a fatal error.
func DisplaysFatal(body []byte) bool {
	finder := NewFatalFinder(maxMarkerLength)
	_, _ = finder.Write(body) //nolint:errcheck // it never fails
	return finder.Report() != nil
}

// FatalFinder is a writer that searches a body of any length for PHP's report of a fatal error. It never fails.
type FatalFinder struct{ fatalScanner }

// NewFatalFinder returns a FatalFinder that keeps at most limit bytes of a report.
func NewFatalFinder(limit int) *FatalFinder {
	return &FatalFinder{fatalScanner{limit: limit, markers: displayedFatals}}
}

// Report returns the body from the start of the report on, or nil if there is no complete report.
func (f *FatalFinder) Report() []byte {
	if !f.reportComplete {
		return nil
	}
	return f.fatal
}

// fatalScanner is a writer that keeps the start of a stream of any length, and searches all of it for PHP's report of a
// fatal error.
type fatalScanner struct {
	limit   int      // the most bytes that start and fatal each hold
	markers []string // the texts that begin a report

	start          []byte
	fatal          []byte // the stream from the first marker on; nil without a marker
	reportComplete bool   // reportEnd has followed that marker
	window         []byte // the latest bytes, in which a marker or reportEnd may have begun
}

// Write searches the next part of the stream for PHP's report of a fatal error: first for the marker that begins
// it, and then for its end. It never fails.
func (s *fatalScanner) Write(p []byte) (int, error) {
	s.start = s.appendUpToLimit(s.start, p)
	s.window = append(s.window, p...)

	if s.fatal != nil {
		s.fatal = s.appendUpToLimit(s.fatal, p)
	} else if position, found := s.firstMarker(); found {
		s.window = s.window[position:]
		s.fatal = s.appendUpToLimit(nil, s.window)
	}

	overlap := maxMarkerLength
	if s.fatal != nil && !s.reportComplete {
		s.reportComplete = reportEnd.Match(s.window)
		overlap = maxReportEndLength
	}

	// Keep only enough to find a match that continues in the next write.
	if excess := len(s.window) - overlap; excess > 0 {
		s.window = slices.Delete(s.window, 0, excess)
	}
	return len(p), nil
}

// firstMarker returns the position of the earliest marker in the window.
func (s *fatalScanner) firstMarker() (position int, found bool) {
	position = len(s.window)
	for _, marker := range s.markers {
		if i := bytes.Index(s.window, []byte(marker)); i >= 0 {
			position = min(position, i)
			found = true
		}
	}
	return position, found
}

func (s *fatalScanner) appendUpToLimit(kept, more []byte) []byte {
	n := min(len(more), s.limit-len(kept))
	return append(kept, more[:n]...)
}

// Problem returns ErrScript or ErrFatal if a complete answer is not the one that the script meant to give, and
// otherwise nil.
func (a *Answer) Problem() error {
	if a.isScriptUnavailable() {
		return ErrScript
	}
	if a.Fatal != nil {
		return ErrFatal
	}
	return nil
}

// isScriptUnavailable recognises the answers by which php-fpm says that it cannot find or read the script.
// They come from main in sapi/fpm/fpm/fpm_main.c.
func (a *Answer) isScriptUnavailable() bool {
	body := string(a.Body)

	switch a.Status {
	case http.StatusNotFound: // with fastcgi.logging off, nothing is on stderr
		return body == "File not found.\n" ||
			body == "No input file specified.\n" ||
			bytes.Contains(a.Stderr, []byte("Primary script unknown"))
	case http.StatusForbidden:
		return body == "Access denied.\n" && bytes.Contains(a.Stderr, []byte(" script"))
	default:
		return false
	}
}
