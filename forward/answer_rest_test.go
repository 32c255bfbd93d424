package forward

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

const (
	streamed200 = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n"
	lastChunk   = "0\r\n\r\n"
)

// progress returns more output than is judged.
func progress() string { return strings.Repeat(".", 100<<10) }

// trickle sends a chunk every second, until the client hangs up.
func trickle(e pipeExchange) {
	for e.send(chunk(".")) {
		time.Sleep(time.Second)
	}
}

func TestAHandlerThatPrintsBeforeItSavesIsNotAborted(t *testing.T) {
	for name, request := range map[string]Request{"a message": {}, "a reply": {KeepAnswer: true}, "a batch": {Batch: 2}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				saved := make(chan struct{}, 1)
				client := newPipeClient(t, func(e pipeExchange) {
					e.send(streamed200 + "\r\n")
					for range 20 {
						if !e.send(chunk(progress())) {
							return
						}
						time.Sleep(time.Second)
					}

					saved <- struct{}{}
					e.send(lastChunk)
				})

				result := client.Post(t.Context(), &request)

				checkOutcome(t, result, Done)
				wantEqual(t, "saved", 1, len(saved))
				wantEqual(t, "elapsed", 20*time.Second, result.Elapsed)
				wantEqual(t, "pooled connections", 1, pooled(client))
			})
		})
	}
}

func TestHowALongAnswerEndsDecides(t *testing.T) {
	hangUp := func(pipeExchange) {}
	doneText := func(c *Config) { c.DoneText = "saved" }

	cases := map[string]struct {
		head    string
		config  func(*Config)
		finish  func(pipeExchange)
		outcome Outcome
		elapsed time.Duration
	}{
		"ended by closing":       {head: "HTTP/1.1 200 OK\r\n\r\n", finish: hangUp, outcome: Done},
		"a stream that breaks":   {head: streamed200 + "\r\n", finish: hangUp, outcome: Unknown},
		"an early done, no end":  {head: streamed200 + "Delivery-Action: done\r\n\r\n", config: doneText, finish: hangUp, outcome: Unknown},
		"a length that breaks":   {head: "HTTP/1.1 200 OK\r\nContent-Length: 9000000\r\n\r\n", finish: hangUp, outcome: Done},
		"the text, then a break": {head: streamed200 + "\r\n" + chunk("saved"), config: doneText, finish: hangUp, outcome: Done},
		"a trailer that contradicts": {
			head: streamed200 + "\r\n", outcome: Unknown,
			finish: func(e pipeExchange) { e.send("0\r\nDelivery-Action: fail\r\n\r\n") },
		},
		"a length without end": {
			head:   "HTTP/1.1 200 OK\r\nContent-Length: 9000000\r\n\r\n",
			finish: trickle, outcome: Done, elapsed: 2 * time.Second,
		},
		"the text, then no end": {
			head: streamed200 + "\r\n" + chunk("saved"), config: doneText,
			finish: trickle, outcome: Done, elapsed: 2 * time.Second,
		},
		"a job without end": {
			head:   streamed200 + "Delivery-Action: accepted\r\n\r\n",
			finish: trickle, outcome: Accepted, elapsed: 2 * time.Second,
		},
		"a done 409 without end": {
			head:   "HTTP/1.1 409 Conflict\r\nTransfer-Encoding: chunked\r\nDelivery-Action: done\r\n\r\n",
			finish: trickle, outcome: Done, elapsed: 2 * time.Second,
		},
		"a failure without end": {head: "HTTP/1.1 500 Oh\r\nTransfer-Encoding: chunked\r\n\r\n", finish: trickle, outcome: Fail},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				handle := func(e pipeExchange) {
					e.send(c.head + chunk(progress()))
					c.finish(e)
				}
				client := newPipeClient(t, handle, func(cfg *Config) {
					withInbox(cfg)
					if c.config != nil {
						c.config(cfg)
					}
				})

				result := client.Post(t.Context(), &Request{ReportURL: "http://sidecar/job"})

				checkOutcome(t, result, c.outcome)
				wantEqual(t, "elapsed", c.elapsed, result.Elapsed)
				if c.elapsed > 0 {
					wantEqual(t, "pooled connections", 0, pooled(client))
				}
			})
		})
	}
}

func TestAnEndlessAnswerIsUnknownWhenItIsInterrupted(t *testing.T) {
	for name, c := range interruptions() {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				client := newPipeClient(t, func(e pipeExchange) {
					e.send(streamed200 + "\r\n" + chunk(progress()))
					trickle(e)
				})

				request := &Request{}
				result := client.Post(c.arrange(t, request), request)

				checkOutcome(t, result, Unknown)
				wantEqual(t, "elapsed", c.after, result.Elapsed)
				if !errors.Is(result.Err, c.err) {
					t.Errorf("error = %v, want %v", result.Err, c.err)
				}
			})
		})
	}
}

// The system reports a reset only to the first reader. That may be the one that keeps the answer, or seeks the fail text.
func TestAResetIsNotTakenForTheEndOfAnAnswer(t *testing.T) {
	server := newRawServer(t, "tcp", "127.0.0.1:0", func(c *rawConn) {
		c.request()
		c.send("HTTP/1.1 200 OK\r\n\r\n" + progress())
		c.reset()
	})

	for _, failText := range []string{"", "failed"} {
		client := newTestClient(t, server.url(), func(c *Config) { c.FailText = failText })

		for _, keep := range []bool{false, true} {
			checkOutcome(t, client.Post(t.Context(), &Request{KeepAnswer: keep}), Unknown)
		}
	}
}
