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

// readFinalHeader reads the status line and headers of the final answer, skipping interim (1xx) answers. needBody says
// that the outcome depends on the body. The caller must not close the body, because closing reads it to the end.
func readFinalHeader(conn *conn, needBody bool) (*http.Response, error) {
	conn.awaitData()

	for {
		buffered := conn.buffered()
		if isTLSAlert(buffered) {
			return nil, errTLSAlert
		}

		response, err := readNextHeader(conn, buffered, needBody)
		if err != nil {
			if conn.timedOut { // the parser may report a timeout as a malformed answer
				return nil, os.ErrDeadlineExceeded
			}
			return nil, err
		}
		if !isFinal(response.StatusCode) {
			continue
		}

		// The connection keeps a copy of the header. A large copy would waste memory in the pool.
		if len(conn.header) > largeAnswerHeader {
			response.Close = true
		}
		return response, nil
	}
}

// readNextHeader parses a status line and its headers with net/http. It keeps a copy of the bytes, starting with those
// already buffered, so that it can parse a malformed answer again with a more tolerant parser.
// needBody says that the outcome depends on the body.
func readNextHeader(conn *conn, buffered []byte, needBody bool) (*http.Response, error) {
	conn.header = append(conn.header[:0], buffered...)
	conn.copying = true // conn.Read now appends to conn.header
	response, err := http.ReadResponse(conn.reader, postRequest)
	malformed := err != nil
	if !malformed && claimsChunks(response.StatusCode, response.TransferEncoding) {
		malformed = lacksChunks(conn.reader)
	}
	conn.copying = false

	if malformed && !conn.timedOut && len(conn.header) > 0 {
		fromStart := io.MultiReader(bytes.NewReader(conn.header), conn)
		return readMalformedHeader(bufio.NewReader(fromStart), needBody)
	}
	if err != nil {
		return nil, err
	}

	tolerateTrailer(response, conn.reader)
	return response, nil
}

// isFinal reports whether no other answer follows. After a 101 the connection no longer carries HTTP.
func isFinal(status int) bool {
	return status >= lowestStatus || status == http.StatusSwitchingProtocols
}

// readMalformedHeader reads an answer that net/http refuses. The service has stated its result, and ignoring it would
// repeat the work. The headers must still be complete, because Delivery-Action may come last. The connection
// cannot be reused. needBody says that the outcome depends on the body.
func readMalformedHeader(in *bufio.Reader, needBody bool) (*http.Response, error) {
	status, header, err := scanHeader(in)
	for err == nil && !isFinal(status) {
		status, header, err = scanHeader(in)
	}
	if err != nil {
		return nil, err
	}

	framing, endKnown := bodyFraming(status, header, in)
	if !endKnown && needBody && is2xx(status) {
		return nil, errors.New("cannot search the answer for FORWARD_FAIL_TEXT: its Content-Length is invalid")
	}
	// Keep the announcement of this trailer, so that an answer that ends without it is noticed.
	if mentions(header["Trailer"], actionHeader) {
		framing += "Trailer: " + actionHeader + "\r\n"
	}

	// Put a minimal valid header before the body, so that net/http can read the body.
	validHeader := strings.NewReader(fmt.Sprintf("HTTP/1.1 %d\r\n%s\r\n", status, framing))
	repaired := bufio.NewReader(io.MultiReader(validHeader, in))
	response, err := http.ReadResponse(repaired, postRequest)
	if err != nil {
		return nil, err
	}

	response.Header = header
	response.Close = true
	tolerateTrailer(response, repaired)
	return response, nil
}

var statusLine = regexp.MustCompile(`^(?i:HTTP)/[1-3](?:\.[0-9])? +([1-9][0-9]{2})\s`)

// scanHeader reads a status line and its headers, and skips lines that are not headers.
func scanHeader(in *bufio.Reader) (status int, header http.Header, err error) {
	status, err = scanStatusLine(in)

	header = http.Header{}
	for err == nil {
		var line string
		line, err = in.ReadString('\n')
		if isBlankLine(line) {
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

// scanStatusLine reads the status from the first line that is not blank. It returns the read error for a status line
// that breaks off, and ErrNotHTTP for any other text.
func scanStatusLine(in *bufio.Reader) (int, error) {
	line, readErr := in.ReadString('\n')
	for isBlankLine(line) {
		line, readErr = in.ReadString('\n')
	}

	if match := statusLine.FindStringSubmatch(line); match != nil {
		status, _ := strconv.Atoi(match[1]) // the pattern matches only digits
		return status, readErr
	}

	const prefix = "HTTP/"
	endsWithinPrefix := strings.HasPrefix(prefix, line) // such as "HT"
	startsLikeHTTP := strings.HasPrefix(line, prefix) || endsWithinPrefix
	if readErr != nil && startsLikeHTTP {
		return 0, readErr
	}
	return 0, ErrNotHTTP
}

// bodyFraming returns a valid header line that says where the body of a malformed answer ends.
// If the Content-Length is invalid or contradictory, endKnown is false and the body counts as empty.
func bodyFraming(status int, header http.Header, body *bufio.Reader) (line string, endKnown bool) {
	if claimsChunks(status, header["Transfer-Encoding"]) && !lacksChunks(body) {
		return "Transfer-Encoding: chunked\r\n", true
	}

	lengths := slices.Compact(header["Content-Length"]) // the same length may be repeated
	if len(lengths) == 0 {
		return "", true // the body ends with the connection
	}

	_, err := strconv.ParseUint(lengths[0], 10, 63) // must fit into an int64
	if err != nil || len(lengths) > 1 {
		return "Content-Length: 0\r\n", false
	}
	return "Content-Length: " + lengths[0] + "\r\n", true
}

func isBlankLine(line string) bool { return line == "\r\n" || line == "\n" }

// mentions reports whether any value of a header contains word, in any letter case.
func mentions(values []string, word string) bool {
	joined := strings.ToLower(strings.Join(values, ","))
	return strings.Contains(joined, strings.ToLower(word))
}
