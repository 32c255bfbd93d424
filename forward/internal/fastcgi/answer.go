package fastcgi

import (
	"bufio"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

const maxHeader = 1 << 20

// Answer is what a script wrote.
type Answer struct {
	Status int // 0 until the headers are complete
	Header http.Header
	Body   []byte // its start
	Stderr []byte // its start
	Fatal  []byte // PHP's report of a fatal error, from stderr or anywhere in the body; nil without one
}

// ReadAnswer reads up to the end record, and keeps at most limit bytes of each text. With an error, which wraps a Problem, it returns
// what had arrived.
func ReadAnswer(in io.Reader, limit int) (a Answer, err error) {
	body, stderr := output{limit: limit, marks: displayedFatals}, output{limit: limit, marks: loggedFatals}
	stdout := &stdoutReader{in: in, stderr: &stderr}
	limited := &io.LimitedReader{R: stdout, N: maxHeader}
	lines := bufio.NewReader(limited)
	a.Status, a.Header, err = readHeader(lines)
	buffered, _ := lines.Peek(lines.Buffered())
	_, _ = body.Write(buffered)
	if _, broken := io.Copy(&body, stdout); broken != nil { // also after a malformed header, so that the script can finish
		err = broken
	}
	a.Body, a.Stderr, a.Fatal = body.start, stderr.start, stderr.fatal
	if a.Fatal == nil && body.ended {
		a.Fatal = body.fatal
	}
	return a, err
}

var statusValue = regexp.MustCompile(`^([2-9][0-9]{2})(\s|$)`)

// readHeader reads the headers of a CGI response (RFC 3875, 6.3), and skips lines that are not headers.
func readHeader(in *bufio.Reader) (status int, header http.Header, err error) {
	header = http.Header{}
	for {
		line, err := in.ReadString('\n')
		if err != nil {
			return 0, nil, ErrMalformed.because(errHeaderEnd)
		}
		if line == "\r\n" || line == "\n" {
			break
		}
		if name, value, ok := strings.Cut(line, ":"); ok {
			header.Add(strings.TrimSpace(name), strings.TrimSpace(value))
		}
	}
	stated := slices.Compact(header["Status"])
	if len(stated) == 0 {
		return http.StatusOK, header, nil
	}
	match := statusValue.FindStringSubmatch(stated[0])
	if match == nil || len(stated) > 1 {
		return 0, nil, ErrMalformed.because(errStatus)
	}
	status, _ = strconv.Atoi(match[1])
	header.Del("Status")
	return status, header, nil
}
