package forward

import (
	"errors"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// newUntestedClient returns a client whose server has been silent after a knock, but has not answered yet.
func newUntestedClient(t *testing.T, url string) *Client {
	client := newTestClient(t, url, func(c *Config) { c.Timeout = time.Hour })
	client.knocker.sendsDate.Store(false)
	return client
}

// answeringFirstRead is a server like one on Node's net module, whose runtime reads on while the program works on the
// first read. It counts the first reads that had a whole request. Only its first answer is slow, so that a busy machine
// does not make it miss the test.
func answeringFirstRead(handled *atomic.Int64, answer string) func(*rawConn) {
	return func(c *rawConn) {
		if c.number == 1 {
			c.request()
			time.Sleep(time.Second)
			c.send(answer)
			return
		}

		buffer := make([]byte, 4<<10)
		n, _ := c.Conn.Read(buffer) //nolint:errcheck // the test then finds no request
		if strings.HasSuffix(string(buffer[:n]), "\r\n\r\n") {
			handled.Add(1)
		}
		c.send(answer)
	}
}

func TestALateAnswerToTheKnockIsUnknownAndEndsTheKnocks(t *testing.T) {
	for status, later := range map[string]Outcome{"200 OK": Done, "400 Bad Request": Reject} {
		t.Run(status, func(t *testing.T) {
			t.Parallel()
			var handled atomic.Int64
			answer := "HTTP/1.1 " + status + "\r\nContent-Length: 0\r\nConnection: close\r\n\r\n"
			server := newRawServer(t, "tcp", "127.0.0.1:0", answeringFirstRead(&handled, answer))
			client := newUntestedClient(t, server.url())

			first := client.Post(t.Context(), &Request{})

			checkOutcome(t, first, Unknown)
			if !errors.Is(first.Err, errAnswersKnock) {
				t.Errorf("%v, want %v", first.Err, errAnswersKnock)
			}

			for range 3 {
				checkOutcome(t, client.Post(t.Context(), &Request{}), later)
			}
			connections, _ := server.seen()
			wantEqual(t, "whole requests", int64(3), handled.Load())
			wantEqual(t, "connections, with the knock alone", 5, connections)
		})
	}
}

func TestAServerThatReadsOnGetsAtMostOneKnockAlone(t *testing.T) {
	const requests = 4

	for name, test := range map[string]struct {
		header      string
		knocksAlone int64
	}{
		"with a date":    {header: "Date: " + time.Now().UTC().Format(http.TimeFormat) + "\r\n"},
		"without a date": {knocksAlone: 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var incomplete atomic.Int64
			server := newRawServer(t, "tcp", "127.0.0.1:0", func(c *rawConn) {
				if !c.request() {
					incomplete.Add(1)
					return
				}
				c.send("HTTP/1.1 204 No Content\r\nConnection: close\r\n" + test.header + "\r\n")
			})
			client := newUntestedClient(t, server.url())

			var posts sync.WaitGroup
			for range requests {
				posts.Go(func() { checkOutcome(t, client.Post(t.Context(), &Request{}), Done) })
			}
			posts.Wait()
			server.close()

			_, whole := server.seen()
			wantEqual(t, "whole requests", requests, whole)
			wantEqual(t, "knocks alone", test.knocksAlone, incomplete.Load())
		})
	}
}

// Servers end a request that stays incomplete with 408, or by closing.
func TestAnotherAnswerToTheKnockAloneLeavesASuccess(t *testing.T) {
	for name, toKnock := range map[string]string{"408": "HTTP/1.1 408 Request Timeout\r\n\r\n", "none": ""} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server := newRawServer(t, "tcp", "127.0.0.1:0", func(c *rawConn) {
				if c.number == 1 {
					answerAll(c)
					return
				}
				c.reader.ReadByte() //nolint:errcheck // the answer then fails too
				c.send(toKnock)
			})
			client := newUntestedClient(t, server.url())

			checkOutcome(t, client.Post(t.Context(), &Request{}), Done)

			server.wantSeen(t, 2, 1)
		})
	}
}

func TestOnlyTheStatusThatAKnockAloneGetsIsDoubted(t *testing.T) {
	client := newUntestedClient(t, "http://127.0.0.1:1/hook") // nothing is sent
	client.knocker.testAlone.Do(func() { client.knocker.statusAlone.Store(http.StatusBadRequest) })
	knocked := &post{client: client, knocks: knocks{wasSent: true}}

	success := Result{Outcome: Done, Status: http.StatusOK}
	knocked.doubtAnswerToKnock(t.Context(), &success)
	checkOutcome(t, success, Done)

	rejection := Result{Outcome: Reject, Status: http.StatusBadRequest}
	knocked.doubtAnswerToKnock(t.Context(), &rejection)
	checkOutcome(t, rejection, Unknown)
}
