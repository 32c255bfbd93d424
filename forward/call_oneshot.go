package forward

import (
	"cmp"
	"context"
	"io"
	"math"
	"net/http"
)

// oneShot makes the requests that carry no message: probes, lookups and logins. Each has a connection of its own, so that a
// health check shows that the service accepts new ones. The answers are parsed like those to messages.
type oneShot struct {
	target   *target
	needBody bool // the result depends on the body
}

// RoundTrip sends a request. Closing the answer's body closes the connection.
func (o oneShot) RoundTrip(request *http.Request) (*http.Response, error) {
	ctx := request.Context()
	conn, err := o.target.openConn(ctx)
	if err != nil {
		return nil, preferContextCause(ctx, err)
	}
	conn.watch(ctx) // cannot fail on a new connection

	respellSOAPAction(request.Header)

	// Read even after a failed write: the server may have answered before it closed.
	request.Close = true
	writeErr := request.Write(conn)

	conn.readLimit = maxAnswerHeader
	response, err := readFinalHeader(conn, o.needBody)
	if err != nil {
		conn.abort()
		if err == ErrNotHTTP || err == errTLSAlert { // these point to a wrong port, which a write error would hide
			return nil, err
		}
		if isCertificateRefusal(err) {
			return nil, err
		}
		firstErr := cmp.Or(writeErr, redactQuotes(err))
		return nil, preferContextCause(ctx, conn.explainHangUp(firstErr))
	}

	conn.readLimit = math.MaxInt // the caller limits the body
	response.Body = &oneShotBody{
		body:    response.Body,
		conn:    conn,
		explain: func(err error) error { return preferContextCause(ctx, redactQuotes(err)) },
	}
	return response, nil
}

// preferContextCause returns why ctx has ended, or err if it has not ended.
func preferContextCause(ctx context.Context, err error) error {
	if cause := context.Cause(ctx); cause != nil {
		return cause
	}
	return err
}

// oneShotBody is an answer's body that owns its connection.
type oneShotBody struct {
	body    io.Reader
	conn    *conn
	explain func(error) error // turns a read error into the error to report
}

func (b *oneShotBody) Read(p []byte) (int, error) {
	n, err := b.body.Read(p)
	if err != nil && err != io.EOF {
		err = b.explain(err)
	}
	return n, err
}

func (b *oneShotBody) Close() error {
	b.conn.abort()
	return nil
}
