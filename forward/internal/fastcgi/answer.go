package fastcgi

import (
	"bufio"
	"bytes"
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
	Body   []byte // cut at the limit of ReadAnswer
	Stderr []byte // cut at the limit of ReadAnswer
	Fatal  []byte // PHP's report of a fatal error, from stderr or anywhere in the body; nil without one
}

// ReadAnswer reads up to the end record, and keeps at most limit bytes each of the body, stderr and a fatal error.
// An error wraps a Problem, and comes with the part of the answer that had arrived.
func ReadAnswer(in io.Reader, limit int) (Answer, error) {
	return ScanAnswer(in, limit, func(int, http.Header, io.Reader) {})
}

// Scan looks at a body as it arrives. It need not read to the end, nor report a read error.
type Scan func(status int, header http.Header, body io.Reader)

// ScanAnswer is like ReadAnswer, and also shows the whole body to scan.
func ScanAnswer(in io.Reader, limit int, scan Scan) (Answer, error) {
	body := fatalScanner{limit: limit, markers: displayedFatals}
	stderr := fatalScanner{limit: limit, markers: loggedFatals}
	stdout := &stdoutReader{in: in, stderr: &stderr}

	headerReader := bufio.NewReader(io.LimitReader(stdout, maxHeader))
	status, header, err := readHeader(headerReader)

	// Read the body even after a malformed header, so that the script can finish.
	// headerReader has read ahead into the body. Neither Peek nor Write can fail here.
	bodyStart, _ := headerReader.Peek(headerReader.Buffered())
	_, _ = body.Write(bodyStart)

	scan(status, header, io.MultiReader(bytes.NewReader(bodyStart), io.TeeReader(stdout, &body)))
	if _, copyErr := io.Copy(&body, stdout); copyErr != nil {
		err = copyErr
	}

	answer := Answer{
		Status: status,
		Header: header,
		Body:   body.start,
		Stderr: stderr.start,
		Fatal:  stderr.fatal,
	}
	// A script may print "Fatal error" itself. So in the body, only PHP's complete error message counts.
	if answer.Fatal == nil && body.reportComplete {
		answer.Fatal = body.fatal
	}
	return answer, err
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

	statuses := slices.Compact(header["Status"]) // the same status may be repeated
	if len(statuses) == 0 {
		return http.StatusOK, header, nil
	}

	match := statusValue.FindStringSubmatch(statuses[0])
	if match == nil || len(statuses) > 1 {
		return 0, nil, ErrMalformed.because(errStatus)
	}

	status, _ = strconv.Atoi(match[1]) // the pattern matches only digits
	header.Del("Status")
	return status, header, nil
}
