package forward

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

const (
	maxAnswerHeader   = 1 << 20  // status lines and headers, including those of interim answers
	largeAnswerHeader = 64 << 10 // above this the connection is closed, which frees its copy of the header
)

// postRequest tells the parser of net/http which method an answer belongs to.
var postRequest = &http.Request{Method: http.MethodPost}

// readFinalHeader skips interim answers. The caller must not close the body, because closing reads it to the end.
// needBody says that the outcome depends on the body.
func readFinalHeader(conn *conn, needBody bool) (*http.Response, error) {
	_, _ = conn.reader.Peek(1) // waits for data; an error comes again below
	for {
		buffered, _ := conn.reader.Peek(conn.reader.Buffered())
		if isTLSAlert(buffered) {
			return nil, errTLSAlert
		}
		conn.header, conn.copying = append(conn.header[:0], buffered...), true
		response, err := http.ReadResponse(conn.reader, postRequest)
		malformed := err != nil || claimsChunks(response.StatusCode, response.TransferEncoding) && lacksChunks(conn.reader)
		conn.copying = false
		if malformed && !conn.timedOut && len(conn.header) > 0 {
			response, err = readMalformedHeader(bufio.NewReader(io.MultiReader(bytes.NewReader(conn.header), conn)), needBody)
		} else if err == nil {
			tolerateTrailer(response, conn.reader)
		}
		switch {
		case err != nil && conn.timedOut:
			return nil, os.ErrDeadlineExceeded
		case err != nil:
			return nil, err
		case isFinal(response.StatusCode):
			response.Close = response.Close || len(conn.header) > largeAnswerHeader
			return response, nil
		}
	}
}

// isFinal reports whether no other answer follows. After a 101 the connection no longer carries HTTP.
func isFinal(status int) bool {
	return status >= lowestStatus || status == http.StatusSwitchingProtocols
}

// readMalformedHeader reads an answer that net/http refuses. The service has stated its result, and ignoring it would repeat the work.
// The headers must still be complete, because Delivery-Action may be the last one. The connection cannot be reused.
func readMalformedHeader(in *bufio.Reader, needBody bool) (*http.Response, error) {
	status, header, err := scanHeader(in)
	for err == nil && !isFinal(status) {
		status, header, err = scanHeader(in)
	}
	if err != nil {
		return nil, err
	}
	framing, known := "Transfer-Encoding: chunked\r\n", true
	if !claimsChunks(status, header["Transfer-Encoding"]) || lacksChunks(in) {
		framing, known = bodyFraming(header)
	}
	if !known && needBody && status/100 == 2 {
		return nil, errors.New("cannot search the answer for FORWARD_FAIL_TEXT: its Content-Length is invalid")
	}
	if strings.Contains(strings.ToLower(strings.Join(header["Trailer"], ",")), strings.ToLower(actionHeader)) {
		framing += "Trailer: " + actionHeader + "\r\n"
	}

	repaired := strings.NewReader(fmt.Sprintf("HTTP/1.1 %d\r\n%s\r\n", status, framing))
	in = bufio.NewReader(io.MultiReader(repaired, in))
	response, err := http.ReadResponse(in, postRequest)
	if err != nil {
		return nil, err
	}
	response.Header, response.Close = header, true
	tolerateTrailer(response, in)

	return response, nil
}

var statusLine = regexp.MustCompile(`^(?i:HTTP)/[1-3](?:\.[0-9])? +([1-9][0-9]{2})\s`)

// scanHeader reads a status line and its headers, and skips lines that are not headers.
func scanHeader(in *bufio.Reader) (status int, header http.Header, err error) {
	line, err := in.ReadString('\n')
	for line == "\r\n" || line == "\n" {
		line, err = in.ReadString('\n')
	}

	match := statusLine.FindStringSubmatch(line)
	if match != nil {
		status, _ = strconv.Atoi(match[1])
	} else if err == nil || !strings.HasPrefix("HTTP/", line[:min(len(line), 5)]) {
		return 0, nil, ErrNotHTTP
	}
	header = http.Header{}
	for err == nil {
		if line, err = in.ReadString('\n'); line == "\r\n" || line == "\n" {
			return status, header, nil
		}
		if name, value, ok := strings.Cut(line, ":"); ok {
			header.Add(strings.TrimSpace(name), strings.TrimSpace(value))
		}
	}
	if err == io.EOF {
		err = io.ErrUnexpectedEOF
	}
	return 0, nil, err
}

// bodyFraming returns the header line that says where a body without chunks ends. A body whose end is not known counts as empty.
func bodyFraming(header http.Header) (line string, known bool) {
	lengths := slices.Compact(header["Content-Length"])
	if len(lengths) == 0 {
		return "", true // it ends with the connection
	}
	if _, err := strconv.ParseUint(lengths[0], 10, 63); err != nil || len(lengths) > 1 {
		return "Content-Length: 0\r\n", false
	}
	return "Content-Length: " + lengths[0] + "\r\n", true
}
