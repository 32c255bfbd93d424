package forward

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// What answers look like, whether they are understood, and whether the connection is used again.
func TestAnswers(t *testing.T) {
	const hello = "Content-Length: 5\r\n\r\nhello"
	cases := map[string]struct {
		answer string
		closes bool // the service, behind it
		want   Outcome
		status int
		kept   bool
	}{
		"usual":                        {"HTTP/1.1 200 OK\r\n" + hello, false, Done, 200, true},
		"no reason":                    {"HTTP/1.1 200\r\n" + hello, false, Done, 200, true},
		"line feeds alone":             {"HTTP/1.1 200 OK\nContent-Length: 5\n\nhello", false, Done, 200, true},
		"no content":                   {"HTTP/1.1 204 No Content\r\n\r\n", false, Done, 204, true},
		"not modified, with a length":  {"HTTP/1.1 304 Not Modified\r\nContent-Length: 5\r\n\r\n", false, Fail, 304, true},
		"chunks":                       {"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nhe\r\n3;x=y\r\nllo\r\n0\r\n\r\n", false, Done, 200, true},
		"chunks and a trailer":         {"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\nTrailer: T\r\n\r\n5\r\nhello\r\n0\r\nT: 1\r\n\r\n", false, Done, 200, true},
		"until the end":                {"HTTP/1.1 200 OK\r\n\r\nhello", true, Done, 200, false},
		"closes":                       {"HTTP/1.1 200 OK\r\nConnection: close\r\n" + hello, false, Done, 200, false},
		"HTTP/1.0":                     {"HTTP/1.0 200 OK\r\n" + hello, false, Done, 200, false},
		"HTTP/1.0 that keeps":          {"HTTP/1.0 200 OK\r\nConnection: keep-alive\r\n" + hello, false, Done, 200, true},
		"a second one":                 {"HTTP/1.1 200 OK\r\n" + hello + "HTTP/1.1 500 Oh\r\n\r\n", false, Done, 200, false},
		"bytes behind it":              {"HTTP/1.1 200 OK\r\n" + hello + "x", false, Done, 200, false},
		"interim":                      {strings.Repeat("HTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\n", 5000) + "HTTP/1.1 200 OK\r\n" + hello, false, Done, 200, true},
		"interim without end":          {strings.Repeat("HTTP/1.1 100 Continue\r\n\r\n", maxAnswerHeader/25+1) + "HTTP/1.1 200 OK\r\n" + hello, false, Unknown, 0, false},
		"another protocol":             {"HTTP/1.1 101 Switching Protocols\r\nUpgrade: x\r\n\r\n", false, Unknown, 101, false},
		"long headers":                 {"HTTP/1.1 200 OK\r\nA: " + strings.Repeat("x", largeAnswerHeader/2) + "\r\n" + hello, false, Done, 200, true},
		"headers over it":              {"HTTP/1.1 200 OK\r\nA: " + strings.Repeat("x", maxAnswerHeader) + "\r\n" + hello, false, Unknown, 0, false},
		"a body up to the bound":       {fmt.Sprintf("HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s", maxAnswerBody-1, strings.Repeat("x", maxAnswerBody-1)), false, Done, 200, true},
		"a body over it":               {"HTTP/1.1 200 OK\r\nContent-Length: 102400\r\n\r\n" + progress(), false, Done, 200, true},
		"half a body":                  {"HTTP/1.1 200 OK\r\nContent-Length: 6\r\n\r\nhello", true, Unknown, 200, false},
		"half of the chunks":           {"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nhello\r\n", true, Unknown, 200, false},
		"a chunk that lies":            {"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nx\r\nz\r\nhello\r\n0\r\n\r\n", false, Unknown, 200, false},
		"no chunks":                    {"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\nz\r\nhello\r\n0\r\n\r\n", true, Done, 200, false},
		"no chunks, but an error page": {"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\nHTTP/1.1 500 Error\r\n\r\n", true, Unknown, 200, false},
		"no chunks, but a greeting":    {"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\nHi", true, Done, 200, false},
		"no chunks, but a length":      {"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n" + hello, false, Done, 200, false},
		"no content in chunks":         {"HTTP/1.1 204 No Content\r\nTransfer-Encoding: chunked\r\n\r\n", false, Done, 204, false},
		"no content, with a length":    {"HTTP/1.1 204 No Content\r\nContent-Length: 5\r\n\r\n", false, Done, 204, false},
		"no content, of length 0":      {"HTTP/1.1 204 No Content\r\nContent-Length: 0\r\n\r\n", false, Done, 204, true},
		"two lengths":                  {"HTTP/1.1 200 OK\r\nContent-Length: 4\r\n" + hello, false, Done, 200, false},
		"headers up to the bound":      {"HTTP/1.1 200 OK\r\nA: " + strings.Repeat("x", maxAnswerHeader/2) + "\r\n" + hello, false, Done, 200, false},
		"chunked twice":                {"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nx\r\n0\r\n\r\n", false, Done, 200, false},
		"no colon":                     {"HTTP/1.1 200 OK\r\noops\r\n" + hello, false, Done, 200, false},
		"no colon in an interim":       {"HTTP/1.1 103 Hints\r\noops\r\n\r\nHTTP/1.1 500 Oh\r\n" + hello, false, Fail, 500, false},
		"no colon, then an action":     {"HTTP/1.1 200 OK\r\noops\r\ndelivery-action: fail\r\n" + hello, false, Fail, 200, false},
		"no colon, half a body":        {"HTTP/1.1 200 OK\r\noops\r\nContent-Length: 6\r\n\r\nhello", true, Unknown, 200, false},
		"no colon, no end":             {"HTTP/1.1 200 OK\r\noops\r\n", true, Unknown, 0, false},
		"misdirected":                  {"HTTP/1.1 421 Misdirected\r\n" + hello, false, Fail, 421, false},
		"half a status line":           {"HTTP/1.1 2", true, Unknown, 0, false},
		"half of the headers":          {"HTTP/1.1 200 OK\r\nContent-", true, Unknown, 0, false},
		"no HTTP":                      {"220 mail ready\r\n", true, Unknown, 0, false},
		"nothing":                      {"", true, Unknown, 0, false},
	}
	together := []string{"a second one", "bytes behind it"} // byte by byte, what is behind it may come after the next request
	for name, c := range cases {
		for _, piece := range []int{1 << 20, 1000, 1} {
			if piece == 1 && (len(c.answer) > 1000 || slices.Contains(together, name)) {
				continue
			}
			t.Run(fmt.Sprintf("%s/%d", name, piece), func(t *testing.T) {
				server := newRawServer(t, "tcp", "127.0.0.1:0", func(r *rawConn) {
					for r.request() {
						for rest := c.answer; rest != ""; {
							n := min(piece, len(rest))
							r.send(rest[:n])
							rest = rest[n:]
						}
						if c.closes {
							return
						}
					}
				})
				client := newTestClient(t, server.url(), withInbox)
				client.rememberHTTP() // as after an earlier answer
				result := client.Post(t.Context(), &Request{Body: []byte("x")})
				checkOutcome(t, result, c.want)
				if result.Status != c.status || (result.Err == nil) != (c.want != Unknown) {
					t.Errorf("status %d, error %v", result.Status, result.Err)
				}
				wantEqual(t, "the connection was kept", c.kept, len(client.pool.idle) == 1)
				again := client.Post(t.Context(), &Request{Body: []byte("x")})
				checkOutcome(t, again, c.want)
				server.wantSeen(t, map[bool]int{true: 1, false: 2}[c.kept], 2)
			})
		}
	}
}

// A request that is cut off at any moment leaves no trace in the next one, and its outcome agrees with what the service saw.
func TestCutOffAtAnyMoment(t *testing.T) {
	server := newRawServer(t, "tcp", "127.0.0.1:0", answerAll)
	client := newTestClient(t, server.url(), func(c *Config) { c.Concurrency = 4 })
	var all sync.WaitGroup
	var mu sync.Mutex
	outcomes := map[string]Outcome{}
	cause := errors.New("lease lost")
	for w := range 4 {
		all.Go(func() {
			for i := range 500 {
				ctx, cancel := context.WithCancelCause(t.Context())
				cut := i%2 == 0
				if cut {
					timer := time.AfterFunc(time.Duration(i)*200*time.Nanosecond, func() { cancel(cause) })
					defer timer.Stop()
				}
				key := fmt.Sprintf("%d-%d", w, i)
				result := client.Post(ctx, &Request{IdempotencyKey: key, Body: make([]byte, (i%3)*maxSmallBody)})
				cancel(nil)
				if result.Outcome != Done && (!cut || !errors.Is(result.Err, cause)) {
					t.Errorf("%s: %v, %v", key, result.Outcome, result.Err)
				}
				mu.Lock()
				outcomes[key] = result.Outcome
				mu.Unlock()
			}
		})
	}
	all.Wait()
	client.Close()
	server.close()
	seen := server.keys()
	for key, outcome := range outcomes {
		if n := seen[key]; n > 1 || (outcome == Done && n != 1) || (outcome == Unreachable && n != 0) {
			t.Errorf("%s ended %v, but the service saw it %d times", key, outcome, n)
		}
	}
}

// FuzzSimpleAnswer holds the short way of reading an answer to the standard library's: whatever it takes, that one reads just so, and
// finds nothing in it that would have changed what becomes of the message or the connection.
func FuzzSimpleAnswer(f *testing.F) {
	const date = "Date: Thu, 17 Dec 2026 10:00:00 GMT\r\n"
	for _, seed := range []string{
		"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok",
		"HTTP/1.1 500 Oh no\r\n" + date + "Connection: keep-alive\r\nContent-Length: 0\r\n\r\n",
		"HTTP/1.1 200 OK\r\nContent-Length: 0\r\nConnection: close\r\n\r\n",
		"HTTP/1.1 200 OK\r\nContent-Length: 1\r\ncontent-length: 2\r\n\r\nok",
		"HTTP/1.1 200 OK\r\nContent-Length: 2\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
		"HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\nContent-Length: 5\r\n\r\n0\r\n\r\n",
		"HTTP/1.1 200 OK\r\nContent-Length: 0\r\nDelivery-Action: reject\r\n\r\n",
		"HTTP/1.1 503 Busy\r\nContent-Length: 0\r\nretry-after: 9\r\n\r\n",
		"HTTP/1.1 200 OK\r\nX: a\r\n b\r\nContent-Length: 0\r\n\r\n",
		"HTTP/1.1 200 OK\r\nContent-Length: +2\r\n\r\nok",
		"HTTP/1.1 200 OK\r\nContent-Length : 2\r\n\r\nok",
		"HTTP/1.1 204 No Content\r\nContent-Length: 2\r\n\r\nok",
		"HTTP/1.1 204 No Content\r\n\r\n",
		"HTTP/1.1 204 No Content\r\nContent-Length: 0\r\n\r\n",
		"HTTP/1.1 304 Not Modified\r\nContent-Length: 2\r\n\r\nok",
		"HTTP/1.1 100 Continue\r\nContent-Length: 0\r\n\r\n",
		"HTTP/1.1 2000 OK\r\nContent-Length: 0\r\n\r\n",
		"HTTP/1.0 200 OK\r\nContent-Length: 0\r\n\r\n",
		"HTTP/1.1 200 OK\r\nContent-Length: 1\r\n\r\nok",
		"HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\nok",
		"HTTP/1.1 200 OK\r\n\r\n",
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		status, body, ok := parseSimpleAnswer(text)
		if !ok {
			return
		}
		in := bufio.NewReader(bytes.NewReader(text))
		response, err := http.ReadResponse(in, postRequest)
		if err != nil {
			t.Fatalf("taken, but it is none: %v", err)
		}
		read, err := io.ReadAll(response.Body)
		if err != nil || !bytes.Equal(read, body) || response.StatusCode != status || response.Close || in.Buffered() > 0 {
			t.Errorf("status %d and body %q, want %d and %q; error %v, closes: %v, %d bytes left",
				status, body, response.StatusCode, read, err, response.Close, in.Buffered())
		}
		for _, name := range []string{actionHeader, "Retry-After"} {
			if response.Header.Get(name) != "" {
				t.Errorf("%s was passed over", name)
			}
		}
	})
}

// Most answers go the short way: without it they cost ten allocations each.
func TestSimpleAnswers(t *testing.T) {
	for text, want := range map[string]bool{
		"HTTP/1.1 200 OK\r\nServer: nginx/1.27.3\r\nDate: Thu, 17 Dec 2026 10:00:00 GMT\r\nContent-Type: text/html; charset=UTF-8\r\nContent-Length: 2\r\nConnection: keep-alive\r\n\r\nok": true,
		"HTTP/1.1 200 OK\r\nX-Powered-By: Express\r\nContent-Length: 0\r\nETag: W/\"0-2jmj7l5rSw0yVb\"\r\nKeep-Alive: timeout=5\r\n\r\n":                                                    true,
		"HTTP/1.1 500 Internal Server Error\r\nContent-Length: 0\r\n\r\n":                                                                                                                   true,
		"HTTP/1.1 200 OK\r\nContent-Length: 0\r\nDelivery-Action: reject\r\n\r\n":                                                                                                           false,
		"HTTP/1.1 429 Slow Down\r\nContent-Length: 0\r\nRetry-After: 5\r\n\r\n":                                                                                                             false,
		"HTTP/1.1 200 OK\r\nContent-Length: 0\r\nConnection: close\r\n\r\n":                                                                                                                 false,
		"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\nHTTP/1.1 500 Oh no\r\n\r\n":                                                                                                            false,
		"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\n\r\n":                                                                                                         false,
	} {
		if _, _, ok := parseSimpleAnswer([]byte(text)); ok != want {
			t.Errorf("%q is plain: %v, want %v", text, ok, want)
		}
	}
}
