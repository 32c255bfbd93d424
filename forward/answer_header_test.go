package forward

import (
	"bufio"
	"io"
	"net/http/httputil"
	"slices"
	"strings"
	"testing"
)

// No header line changes the status or hides a later Delivery-Action.
func FuzzMalformedHeader(f *testing.F) {
	for _, seed := range []string{"oops", " a: b", "Content-Length: -1", "Transfer-Encoding: gzip, chunked", "\x00: \x00", "HTTP/1.1 500 Oh"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, line string) {
		line = strings.ReplaceAll(line, "\n", "")
		text := "HTTP/1.1 201 Created\r\n" + line + " \r\nDelivery-Action: fail\r\n\r\n"
		response, err := readMalformedHeader(bufio.NewReader(strings.NewReader(text)), false)
		if err != nil || response.StatusCode != 201 || !response.Close || !slices.Contains(response.Header[actionHeader], "fail") {
			t.Errorf("%q: %+v, %v", text, response, err)
		}
	})
}

// A chunked body that is cut off anywhere must not pass for a plain one, which would count as complete.
func FuzzLacksChunks(f *testing.F) {
	for _, seed := range []string{"0\r\n", "A \t\r\n0123456789\r\n0\r\n", "01;a=b\r\nx\r\n0\r\n", "0                                 \r\n", "{}"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, body string) {
		if _, err := io.ReadAll(httputil.NewChunkedReader(strings.NewReader(body))); err != nil {
			return
		}
		for end := range len(body) + 1 {
			if lacksChunks(bufio.NewReader(strings.NewReader(body[:end]))) {
				t.Fatalf("%q is the start of a chunked body", body[:end])
			}
		}
	})
}
