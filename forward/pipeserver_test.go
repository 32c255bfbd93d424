package forward

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
	"testing"
	"time"
)

// pipeTimeout is FORWARD_TIMEOUT in the tests in virtual time.
const pipeTimeout = time.Minute

// pipeExchange is the service's side of a request whose headers have been read.
type pipeExchange struct {
	conn net.Conn
	body io.Reader
	over <-chan struct{} // closed when the test ends
}

// newPipeClient returns a client whose connections are in memory, for virtual time. Each is closed when handle returns.
func newPipeClient(t *testing.T, handle func(pipeExchange), change ...func(*Config)) *Client {
	t.Helper()

	var serving sync.WaitGroup
	t.Cleanup(serving.Wait)

	serve := func(conn net.Conn) {
		defer conn.Close()

		if request, err := http.ReadRequest(bufio.NewReader(conn)); err == nil {
			handle(pipeExchange{conn: conn, body: request.Body, over: t.Context().Done()})
		}
	}
	inMemory := func(c *Config) {
		c.Timeout = pipeTimeout
		c.Dial = func(context.Context, string, string) (net.Conn, error) {
			near, far := net.Pipe()
			serving.Go(func() { serve(far) })
			return near, nil
		}
	}

	client := newTestClient(t, "http://127.0.0.1:1/hook", append([]func(*Config){inMemory}, change...)...)
	client.rememberHTTP() // as after an earlier answer
	return client
}

// send reports whether the client has taken all of the text.
func (e pipeExchange) send(text string) bool {
	_, err := io.WriteString(e.conn, text)
	return err == nil
}

func chunk(text string) string { return fmt.Sprintf("%x\r\n%s\r\n", len(text), text) }

// interruption is one of the ways in which rabbitonce itself ends a request.
type interruption struct {
	after time.Duration
	err   error
	// arrange prepares the request, and returns its context.
	arrange func(t *testing.T, r *Request) context.Context
}

func interruptions() map[string]interruption {
	const early = 5 * time.Second

	return map[string]interruption{
		"the deadline": {pipeTimeout, ErrTimeout, func(t *testing.T, _ *Request) context.Context { return t.Context() }},
		"a shutdown": {early, context.Canceled, func(t *testing.T, _ *Request) context.Context {
			ctx, cancel := context.WithCancel(t.Context())
			time.AfterFunc(early, cancel)
			return ctx
		}},
		"a lost lease": {early, errLost, func(t *testing.T, r *Request) context.Context {
			lease := &fakeLease{}
			r.Lease = lease
			r.Permit = lease.permit
			time.AfterFunc(early, lease.lose)
			return t.Context()
		}},
	}
}

// pooled counts the idle connections. A timer closes them, on a goroutine of its own.
func pooled(client *Client) int {
	client.pool.mu.Lock()
	defer client.pool.mu.Unlock()

	return len(client.pool.idle)
}
