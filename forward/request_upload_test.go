package forward

import (
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"
)

const (
	largeBodySize = 8 << 20
	early202      = "HTTP/1.1 202 Accepted\r\nContent-Length: 0\r\n"
)

// readSlowly reads a MiB of the body after each pause, and returns how much has arrived.
func readSlowly(e pipeExchange, pause time.Duration) (total int64) {
	for {
		time.Sleep(pause)

		n, err := io.CopyN(io.Discard, e.body, 1<<20)
		total += n
		if err != nil {
			return total
		}
	}
}

func TestTheUploadGoesOnAfterAnEarlySuccess(t *testing.T) {
	for name, c := range map[string]struct {
		header string
		pooled int // Kestrel aborts the handler if the connection is closed right after the upload
	}{
		"keep-alive":         {"", 1},
		"an announced close": {"Connection: close\r\n", 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				received := make(chan int64, 1)
				client := newPipeClient(t, func(e pipeExchange) {
					e.send(early202 + c.header + "\r\n")
					received <- readSlowly(e, 7*time.Second)
				})

				result := client.Post(t.Context(), &Request{Body: make([]byte, largeBodySize)})

				checkOutcome(t, result, Done)
				wantEqual(t, "pooled connections", c.pooled, pooled(client))
				wantEqual(t, "bytes received", int64(largeBodySize), <-received)
			})
		})
	}
}

func TestAnEarlyAnswerStandsIfTheServiceWantsNoBody(t *testing.T) {
	ignore := func(e pipeExchange) { <-e.over }

	for name, c := range map[string]struct {
		answer  string
		then    func(pipeExchange)
		timeout time.Duration
		outcome Outcome
		elapsed time.Duration
	}{
		"it closes":                  {early202, func(pipeExchange) {}, 0, Done, 0},
		"it reads nothing":           {early202, ignore, 0, Done, 10 * time.Second},
		"with a short timeout":       {early202, ignore, 6 * time.Second, Done, 2 * time.Second},
		"a refusal waits for no one": {"HTTP/1.1 413 Too Large\r\nContent-Length: 0\r\n", ignore, 0, Reject, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				client := newPipeClient(t, func(e pipeExchange) {
					e.send(c.answer + "\r\n")
					c.then(e)
				})

				result := client.Post(t.Context(), &Request{Body: make([]byte, largeBodySize), Timeout: c.timeout})

				checkOutcome(t, result, c.outcome)
				wantEqual(t, "elapsed", c.elapsed, result.Elapsed)
				wantEqual(t, "pooled connections", 0, pooled(client))
			})
		})
	}
}

func TestAnEarlySuccessIsUnknownIfItsUploadIsInterrupted(t *testing.T) {
	for name, c := range interruptions() {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				client := newPipeClient(t, func(e pipeExchange) {
					e.send(early202 + "\r\n")
					readSlowly(e, 8*time.Second)
				})

				request := &Request{Body: make([]byte, largeBodySize), KeepAnswer: true}
				result := client.Post(c.arrange(t, request), request)

				checkOutcome(t, result, Unknown)
				wantEqual(t, "elapsed", c.after, result.Elapsed)
				if !errors.Is(result.Err, c.err) || result.Answer != nil {
					t.Errorf("error = %v and answer = %v, want %v and none", result.Err, result.Answer, c.err)
				}
			})
		})
	}
}
