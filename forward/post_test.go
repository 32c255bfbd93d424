package forward

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

func TestPostEveryStatus(t *testing.T) {
	var requests atomic.Int64
	server := newHTTPServer(t, func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		status, _ := strconv.Atoi(r.Header.Get("Idempotency-Key"))
		w.Header().Set("Location", "/elsewhere")
		w.WriteHeader(status)
	})
	client := newTestClient(t, server.URL, withInbox)
	for status := 200; status <= 599; status++ {
		result := client.Post(t.Context(), &Request{IdempotencyKey: strconv.Itoa(status), Body: []byte("x")})
		want := Result{Outcome: wantOutcomeOfHandler(status), Why: WhyStatus, Status: status, Elapsed: result.Elapsed}
		if want.Outcome == Unknown {
			want.Why = WhyGateway
		}
		if status/100 == 3 {
			want.Location = "/elsewhere"
		}
		wantEqual(t, fmt.Sprintf("status %d", status), want, result)
	}
	wantEqual(t, "requests, none repeated and no redirect followed", int64(400), requests.Load())
}

// uvicorn closes the connection after an exception, without announcing that in its answer.
func TestAConnectionIsNotReusedAfterAnError(t *testing.T) {
	for status, wantReuse := range map[int]bool{204: true, 307: true, 400: false, 404: true, 422: false, 500: false, 503: false} {
		t.Run(strconv.Itoa(status), func(t *testing.T) {
			peers := make(chan string, 2)
			server := newHTTPServer(t, func(w http.ResponseWriter, r *http.Request) {
				if r.Method == http.MethodPost {
					peers <- r.RemoteAddr
				}
				w.WriteHeader(status)
			})
			client := newTestClient(t, server.URL, func(c *Config) { c.StatusDone = Statuses{{204, 204}, {404, 404}} })

			client.Post(t.Context(), &Request{})
			client.Post(t.Context(), &Request{})

			first, second := <-peers, <-peers
			wantEqual(t, "reused", wantReuse, first == second)
		})
	}
}

// Answers as they come over the wire, good and bad.
func TestPostAnswers(t *testing.T) {
	long := strings.Repeat("a", 70<<10)
	cases := map[string]struct {
		answer  string
		want    Outcome
		status  int
		excerpt string
		wait    time.Duration
	}{
		"whole":                   {answer: answerOK, want: Done, status: 200, excerpt: "ok"},
		"chunked":                 {answer: "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\n\r\n", want: Done, status: 200, excerpt: "ok"},
		"until closed, HTTP/1.0":  {answer: "HTTP/1.0 200 OK\r\n\r\nok", want: Done, status: 200, excerpt: "ok"},
		"no content":              {answer: "HTTP/1.1 204 No Content\r\n\r\n", want: Done, status: 204},
		"not modified":            {answer: "HTTP/1.1 304 Not Modified\r\nContent-Length: 5\r\n\r\n", want: Fail, status: 304},
		"redirect":                {answer: "HTTP/1.1 302 Found\r\nLocation: /a\r\nContent-Length: 0\r\n\r\n", want: Fail, status: 302},
		"redirect that keeps":     {answer: "HTTP/1.1 307 Temporary Redirect\r\nLocation: /a\r\nContent-Length: 0\r\n\r\n", want: Fail, status: 307},
		"early hints first":       {answer: "HTTP/1.1 103 Early Hints\r\n\r\n" + answerOK, want: Done, status: 200, excerpt: "ok"},
		"continue first":          {answer: "HTTP/1.1 100 Continue\r\n\r\n" + answerOK, want: Done, status: 200, excerpt: "ok"},
		"only early hints":        {answer: "HTTP/1.1 103 Early Hints\r\n\r\n", want: Unknown},
		"switching protocols":     {answer: "HTTP/1.1 101 Switching Protocols\r\nUpgrade: x\r\nConnection: Upgrade\r\nDelivery-Action: done\r\n\r\n", want: Unknown, status: 101},
		"retry after":             {answer: "HTTP/1.1 503 Busy\r\nRetry-After: 9\r\nContent-Length: 0\r\n\r\n", want: Defer, status: 503, wait: 9 * time.Second},
		"own decision":            {answer: "HTTP/1.1 200 OK\r\nDelivery-Action: reject\r\nContent-Length: 2\r\n\r\nno", want: Reject, status: 200, excerpt: "no"},
		"garbage":                 {answer: "220 mail.example.com ESMTP\r\n", want: Unknown},
		"no status":               {answer: "HTTP/1.1 OK\r\n\r\n", want: Unknown},
		"nothing":                 {answer: "", want: Unknown},
		"headers cut short":       {answer: "HTTP/1.1 200 OK\r\nContent-Le", want: Unknown},
		"body cut short":          {answer: "HTTP/1.1 200 OK\r\nContent-Length: 10\r\n\r\nok", want: Unknown, status: 200, excerpt: "ok"},
		"chunks cut short":        {answer: "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n", want: Unknown, status: 200, excerpt: "ok"},
		"broken chunks":           {answer: "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\no\r\nxx\r\nk\r\n", want: Unknown, status: 200, excerpt: "o"},
		"deferred, cut short":     {answer: "HTTP/1.1 503 Busy\r\nRetry-After: 9\r\nContent-Length: 10\r\n\r\n", want: Unknown, status: 503},
		"two lengths":             {answer: "HTTP/1.1 200 OK\r\nContent-Length: 1\r\nContent-Length: 2\r\n\r\nok", want: Done, status: 200},
		"headers too long":        {answer: "HTTP/1.1 200 OK\r\nContent-Length: 0\r\nX: " + strings.Repeat("a", maxAnswerHeader) + "\r\n\r\n", want: Unknown},
		"long":                    {answer: "HTTP/1.1 400 Bad\r\nContent-Length: 71680\r\n\r\n" + long, want: Reject, status: 400, excerpt: long[:1024]},
		"cut short after bound":   {answer: "HTTP/1.1 200 OK\r\nContent-Length: 9000000\r\n\r\n" + long, want: Done, status: 200, excerpt: long[:1024]},
		"compressed, as it comes": {answer: "HTTP/1.1 200 OK\r\nContent-Encoding: gzip\r\nContent-Length: 2\r\n\r\nno", want: Done, status: 200, excerpt: "no"},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			server := newRawServer(t, "tcp", "127.0.0.1:0", func(conn *rawConn) {
				conn.request()
				conn.send(c.answer)
			})
			client := newTestClient(t, server.url(), withInbox)
			client.rememberHTTP() // as after an earlier answer
			result := client.Post(t.Context(), &Request{IdempotencyKey: "k", Body: []byte("x")})
			checkOutcome(t, result, c.want)
			if result.Status != c.status || string(result.Excerpt) != c.excerpt || result.RetryAfter != c.wait {
				t.Errorf("status %d, wait %s, excerpt %.20q, want %d, %s, %.20q",
					result.Status, result.RetryAfter, result.Excerpt, c.status, c.wait, c.excerpt)
			}
			wantEqual(t, fmt.Sprintf("has an error (%v)", result.Err), c.want == Unknown, result.Err != nil)
			if _, requests := server.seen(); requests != 1 {
				t.Errorf("service saw %d requests, want 1", requests)
			}
		})
	}
}

// An answer without end is unknown at the deadline, and its connection is closed: the service notices.
func TestPostEndlessAnswer(t *testing.T) {
	noticed := make(chan struct{})
	notice := sync.OnceFunc(func() { close(noticed) })

	server := newRawServer(t, "tcp", "127.0.0.1:0", func(c *rawConn) {
		if !c.request() {
			return
		}
		defer notice()

		c.send("HTTP/1.1 200 OK\r\n\r\n")
		block := make([]byte, 4096)
		for {
			if _, err := c.Write(block); err != nil {
				return
			}
		}
	})

	wantTimeout(t, func(timeout time.Duration) Result {
		return newTestClient(t, server.url()).Post(t.Context(), &Request{Timeout: timeout})
	})
	<-noticed
}

func TestPostBodies(t *testing.T) {
	large := make([]byte, 10<<20)
	_, _ = rand.Read(large)
	bodies := make(chan []byte, 1)
	handler := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		got, _ := io.ReadAll(r.Body)
		bodies <- got
		if r.ContentLength != int64(len(got)) {
			t.Errorf("Content-Length %d for %d bytes", r.ContentLength, len(got))
		}
	})
	client := newTestClient(t, newHTTPServer(t, handler).URL)
	for name, body := range map[string][]byte{"nil": nil, "empty": {}, "small": []byte("a\x00\xff"), "large": large} {
		checkOutcome(t, client.Post(t.Context(), &Request{IdempotencyKey: "k", Body: body}), Done)
		if got := <-bodies; !bytes.Equal(got, body) {
			t.Errorf("%s: service got %d bytes, want the %d of the message", name, len(got), len(body))
		}
	}
}

// The service refuses a body that it has not read: its answer counts, also when it
// then closes or resets and the rest of the body cannot be written.
func TestPostEarlyAnswer(t *testing.T) {
	const answer = "HTTP/1.1 413 Too Large\r\nContent-Length: 3\r\nConnection: close\r\n\r\nbig"
	endings := map[string]func(*rawConn){
		"stays open": func(c *rawConn) { c.untilClosed() },
		"end":        func(*rawConn) {},
		"reset later": func(c *rawConn) {
			_ = c.Conn.(*net.TCPConn).CloseWrite()
			_, _ = io.CopyN(io.Discard, c.reader, 1<<20)
			c.reset()
		},
	}
	for name, finish := range endings {
		t.Run(name, func(t *testing.T) {
			server := newRawServer(t, "tcp", "127.0.0.1:0", func(c *rawConn) {
				_, _ = http.ReadRequest(c.reader)
				c.send(answer)
				finish(c)
			})
			client := newTestClient(t, server.url())
			for range 5 {
				result := client.Post(t.Context(), &Request{Body: make([]byte, 12<<20)})
				checkOutcome(t, result, Reject)
				if result.Status != 413 || string(result.Excerpt) != "big" {
					t.Errorf("status %d, excerpt %q, want 413, big", result.Status, result.Excerpt)
				}
			}
		})
	}
}
