package forward

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
)

// way is a way in which a service answers a request whose key is to be the answer's body. It returns whether the connection may
// go on.
type way struct {
	name    string
	certain bool // the answer arrives
	early   bool // before the body is read
	do      func(c *rawConn, text string) bool
}

// sharedRandom returns IntN of the test's generator, for concurrent use.
func sharedRandom(t *testing.T) func(n int) int {
	var mu sync.Mutex
	random := seededRand(t)

	return func(n int) int {
		mu.Lock()
		defer mu.Unlock()
		return random.IntN(n)
	}
}

func ways(intN func(int) int) []way {
	inPieces := func(c *rawConn, text string) bool {
		for len(text) > 0 {
			n := 1 + intN(len(text))
			c.send(text[:n])
			text = text[n:]
		}
		return true
	}
	return []way{
		{"whole", true, false, func(c *rawConn, text string) bool { c.send(text); return true }},
		{"in pieces", true, false, inPieces},
		{"after an interim one", true, false, func(c *rawConn, text string) bool { return inPieces(c, "HTTP/1.1 102 Processing\r\n\r\n"+text) }},
		{"and another", true, false, func(c *rawConn, text string) bool {
			c.send(text + strings.Replace(text, "\r\n\r\n", "\r\n\r\nnot ", 1))
			return true
		}},
		{"and the end", true, false, func(c *rawConn, text string) bool { c.send(text); return false }},
		{"not at all", false, false, func(*rawConn, string) bool { return false }},
		{"in part", false, false, func(c *rawConn, text string) bool { c.send(text[:intN(len(text))]); return false }},
		{"and a reset", false, false, func(c *rawConn, text string) bool { c.send(text); c.reset(); return false }},
		{"before the body is read", true, true, func(c *rawConn, text string) bool { c.send(text); return true }},
	}
}

// A service answers as it likes, and many requests share a few connections: each gets its own answer or none, and is sent once.
func TestEachRequestHasItsOwnAnswer(t *testing.T) {
	var mu sync.Mutex
	came := map[string][]way{}
	intN := sharedRandom(t)
	all := ways(intN)
	serve := func(c *rawConn) {
		for {
			r, err := http.ReadRequest(c.reader)
			if err != nil {
				return
			}
			key, answer := r.Header.Get("Idempotency-Key"), all[intN(len(all))]
			mu.Lock()
			came[key] = append(came[key], answer)
			mu.Unlock()
			if !answer.early {
				_, _ = io.Copy(io.Discard, r.Body)
			}
			goesOn := answer.do(c, fmt.Sprintf("HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s", len(key), key))
			if answer.early {
				_, _ = io.Copy(io.Discard, r.Body)
			}
			if !goesOn {
				return
			}
		}
	}
	for _, network := range []string{"tcp", "unix"} {
		t.Run(network, func(t *testing.T) {
			address := "127.0.0.1:0"
			if network == "unix" {
				address = t.TempDir() + "/s"
			}
			server := newRawServer(t, network, address, serve)
			url := server.url()
			if network == "unix" {
				url = "unix:" + address + ":/hook"
			}
			client := newTestClient(t, url)
			var workers sync.WaitGroup
			for w := range 4 {
				workers.Go(func() {
					for i := range 500 {
						key := fmt.Sprintf("%s-%d-%d", network, w, i)
						body := make([]byte, []int{0, 10, maxSmallBody, 20 * maxSmallBody}[intN(4)])
						result := client.Post(t.Context(), &Request{IdempotencyKey: key, Body: body})
						mu.Lock()
						came := came[key]
						mu.Unlock()
						switch {
						case len(came) > 1:
							t.Errorf("%s was sent %d times", key, len(came))
						case result.Outcome == Done && (len(came) != 1 || string(result.Excerpt) != key):
							t.Errorf("%s was answered %q", key, result.Excerpt)
						case result.Outcome == Unreachable && len(came) > 0, result.Outcome != Done && len(came) == 1 && came[0].certain:
							t.Errorf("%s ended %v, %v; the service answers %+v", key, result.Outcome, result.Err, came)
						}
					}
				})
			}
			workers.Wait()
		})
	}
}
