package forward

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"net/http"
	"net/http/httputil"
)

var errActionCutOff = errors.New("the answer ends before the trailer Delivery-Action that it announced")

// chunkedBody is complete with its last chunk (RFC 9112, 8). The body of net/http would fail on an odd trailer, and the work would be
// repeated.
type chunkedBody struct {
	response *http.Response
	in       *bufio.Reader
	chunks   io.Reader
	err      error // of every further Read
}

// tolerateTrailer replaces the unread body of a chunked response that was parsed from in.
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
		if values, announced := b.response.Trailer[actionHeader]; announced && len(values) == 0 {
			b.err = errActionCutOff
		}
	}

	return n, b.err
}

func (*chunkedBody) Close() error { return nil }

// readTrailer reports whether the final blank line has arrived.
func (b *chunkedBody) readTrailer() (ended bool) {
	startsLine := true
	for size := 0; size < maxAnswerHeader; {
		part, err := b.in.ReadSlice('\n')
		size += len(part)

		if startsLine {
			if string(part) == "\r\n" || string(part) == "\n" {
				return true
			}
			b.addField(part)
		}

		if err != nil && !errors.Is(err, bufio.ErrBufferFull) {
			return false
		}
		startsLine = err == nil
	}

	return false
}

// addField keeps only Delivery-Action. After a line that is no field, the connection is not used again.
func (b *chunkedBody) addField(line []byte) {
	name, value, isField := bytes.Cut(line, []byte(":"))
	if !isField {
		b.response.Close = true
	}

	value = bytes.TrimSpace(value)
	if len(value) > 0 && equalFold(bytes.TrimSpace(name), actionHeader) {
		b.response.Trailer = http.Header{actionHeader: append(b.response.Trailer[actionHeader], string(value))}
	}
}
