package forward

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"net/http"
	"net/http/httputil"

	"rabbitonce/forward/internal/ascii"
)

// claimsChunks reports whether an answer with this status has a body that its headers call chunked.
func claimsChunks(status int, transferEncoding []string) bool {
	hasBody := status >= http.StatusOK && status != http.StatusNoContent && status != http.StatusNotModified
	return hasBody && mentions(transferEncoding, "chunked")
}

// lacksChunks peeks at a body and reports whether it certainly does not begin with a chunk size (RFC 9112, 7.1).
// PHP sends such a body if the script sets Transfer-Encoding itself.
//
// Two doubtful bodies count as chunked, so that reading them fails: a body that ends too early to tell, and a second
// status line, which a server writes when its handler fails after the headers.
func lacksChunks(in *bufio.Reader) bool {
	for i := range in.Size() {
		start, err := in.Peek(i + 1)
		if err != nil {
			return false
		}

		c := start[i]
		if ascii.IsHexDigit(c) {
			continue
		}
		if i == 0 { // not a single digit
			isStatusLine := c == 'H' && peekEquals(in, "HTTP/1.")
			return !isStatusLine
		}
		if c != ' ' && c != '\t' { // blanks may follow the size
			endsChunkSize := c == '\r' || c == ';'
			return !endsChunkSize
		}
	}

	return true // no chunk size fills the whole buffer
}

// peekEquals reports whether the next bytes of in are text, without consuming them.
func peekEquals(in *bufio.Reader, text string) bool {
	next, _ := in.Peek(len(text)) //nolint:errcheck // fewer bytes differ from the text
	return string(next) == text
}

var errActionCutOff = errors.New("the answer ends before the trailer Delivery-Action that it announced")

// chunkedBody reads a chunked body, which is complete with its last chunk (RFC 9112, 8). The reader of net/http would
// fail on a malformed trailer, and the work would be repeated.
type chunkedBody struct {
	response *http.Response
	in       *bufio.Reader
	chunks   io.Reader
	err      error // returned by every further Read
}

// tolerateTrailer gives a chunked response a body that does not fail on a malformed trailer.
// The response must have been parsed from in, and its body must be unread.
func tolerateTrailer(response *http.Response, in *bufio.Reader) {
	if !claimsChunks(response.StatusCode, response.TransferEncoding) {
		return
	}

	response.Body = &chunkedBody{
		response: response,
		in:       in,
		chunks:   httputil.NewChunkedReader(in),
	}
}

// Read reads the chunks, and after the last chunk the trailer. An incomplete trailer is an error only if
// Delivery-Action was announced for it and has not arrived.
func (b *chunkedBody) Read(p []byte) (n int, err error) {
	if b.err != nil {
		return 0, b.err
	}

	n, b.err = b.chunks.Read(p)
	if b.err != io.EOF {
		return n, b.err
	}

	ended := b.readTrailer()
	if !ended {
		b.response.Close = true

		// net/http lists an announced trailer field without values until it arrives.
		values, announced := b.response.Trailer[actionHeader]
		if announced && len(values) == 0 {
			b.err = errActionCutOff
		}
	}

	return n, b.err
}

func (*chunkedBody) Close() error { return nil }

// readTrailer reads the fields after the last chunk, and reports whether the final blank line has arrived.
// Of a line that is longer than the read buffer, only the first part is parsed.
func (b *chunkedBody) readTrailer() (ended bool) {
	startsLine := true
	for size := 0; size < maxAnswerHeader; {
		part, err := b.in.ReadSlice('\n')
		size += len(part)

		if startsLine {
			if isBlankLine(string(part)) {
				return true
			}
			b.addField(part)
		}

		if err != nil && !errors.Is(err, bufio.ErrBufferFull) {
			return false
		}
		startsLine = err == nil // after ErrBufferFull, the next part continues this line
	}

	return false
}

// addField adds a line to the response's trailer if it is Delivery-Action, and ignores other fields.
// A malformed line keeps the connection from being reused.
func (b *chunkedBody) addField(line []byte) {
	name, value, isField := bytes.Cut(line, []byte(":"))
	if !isField {
		b.response.Close = true
	}

	value = bytes.TrimSpace(value)
	if len(value) > 0 && ascii.EqualFold(bytes.TrimSpace(name), actionHeader) {
		b.response.Trailer = http.Header{actionHeader: append(b.response.Trailer[actionHeader], string(value))}
	}
}
