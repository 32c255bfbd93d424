package forward

import (
	"bufio"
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
