package forward

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
)

// onBothProtocols runs a test with a client for HTTP, and with one for FastCGI.
func onBothProtocols(t *testing.T, handler http.HandlerFunc, test func(t *testing.T, client *Client)) {
	failText := func(c *Config) { c.FailText = "failed" }

	t.Run("HTTP", func(t *testing.T) { test(t, newTestClient(t, newHTTPServer(t, handler).URL, failText)) })
	t.Run("FastCGI", func(t *testing.T) { test(t, newTestClient(t, newFastCGIServer(t, handler), failText)) })
}

// echoWith201 answers with the request's body.
func echoWith201(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)

	w.Header().Set("RabbitMQ-Type", "receipt")
	w.WriteHeader(http.StatusCreated)
	_, _ = w.Write(body)
}

func TestAKeptAnswerIsWhole(t *testing.T) {
	onBothProtocols(t, echoWith201, func(t *testing.T, client *Client) {
		sizes := []int{0, 1, 2, maxExcerpt + 1, maxAnswerBody - 1, maxAnswerBody, maxAnswerBody + 1, MaxKeptAnswer}

		// All answers are compared at the end, because none may share a buffer with a later one.
		var answers []*Answer
		bodyOf := func(i int) string { return strings.Repeat(fmt.Sprint(i), sizes[i]) }
		for i := range sizes {
			result := client.Post(t.Context(), &Request{KeepAnswer: true, Body: []byte(bodyOf(i))})
			checkOutcome(t, result, Done)
			answers = append(answers, result.Answer)
		}

		for i, answer := range answers {
			must(t, answer.Err)
			wantEqual(t, "status", http.StatusCreated, answer.Status)
			wantEqual(t, "header", "receipt", answer.Header.Get("RabbitMQ-Type"))
			if string(answer.Body) != bodyOf(i) {
				t.Errorf("a body of %d bytes was kept as another of %d", sizes[i], len(answer.Body))
			}
		}
	})
}

func TestKeepingAnAnswerChangesNoOutcome(t *testing.T) {
	padding := strings.Repeat("x", maxAnswerBody)

	onBothProtocols(t, echoWith201, func(t *testing.T, client *Client) {
		for _, c := range []struct {
			body    string
			outcome Outcome
			err     error
		}{
			{"failed" + padding, Fail, nil},
			{padding + "failed", Fail, nil},
			{strings.Repeat("x", 2*MaxKeptAnswer) + "failed", Fail, nil},
			{strings.Repeat("x", MaxKeptAnswer+1), Done, ErrAnswerTooLarge},
		} {
			plain := client.Post(t.Context(), &Request{Body: []byte(c.body)})
			checkOutcome(t, plain, c.outcome)
			wantEqual(t, "kept without KeepAnswer", false, plain.Answer != nil)

			keeping := client.Post(t.Context(), &Request{KeepAnswer: true, Body: []byte(c.body)})
			checkOutcome(t, keeping, c.outcome)
			wantEqual(t, "kept", c.outcome == Done, keeping.Answer != nil)
			if keeping.Answer != nil && !errors.Is(keeping.Answer.Err, c.err) {
				t.Errorf("the answer's error is %v, want %v", keeping.Answer.Err, c.err)
			}
		}
	})
}

func TestAnIncompleteBodyIsNotKept(t *testing.T) {
	for name, answer := range map[string]string{
		"it breaks off late": "HTTP/1.1 201 Created\r\nContent-Length: 100000\r\n\r\n" + strings.Repeat("x", maxAnswerBody+1),
		"an invalid length":  "HTTP/1.1 201 Created\r\nContent-Length: many\r\n\r\nreceipt",
	} {
		t.Run(name, func(t *testing.T) {
			server := newRawServer(t, "tcp", "127.0.0.1:0", func(c *rawConn) {
				if c.request() {
					c.send(answer)
				}
			})
			client := newTestClient(t, server.url())

			result := client.Post(t.Context(), &Request{KeepAnswer: true})

			checkOutcome(t, result, Done)
			if result.Answer.Err == nil || result.Answer.Body != nil {
				t.Errorf("kept %d bytes, with the error %v", len(result.Answer.Body), result.Answer.Err)
			}
			wantEqual(t, "pooled connections", 0, len(client.pool.idle))
		})
	}
}

func TestTheBodyOfAScriptThatDiedIsNotKept(t *testing.T) {
	url := newFastCGIServer(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Delivery-Action", "done")
		_, _ = io.WriteString(w, "half\nFatal error: no memory in /app/index.php on line 3\n")
	})

	result := newTestClient(t, url).Post(t.Context(), &Request{KeepAnswer: true})

	checkOutcome(t, result, Unknown)
	wantEqual(t, "kept", false, result.Answer != nil)
}
