package forward

import (
	"context"
	"slices"
)

// protocol is how a POST and its answer look on a connection. Everything else is shared: the headers, connecting, the
// permit, the lease, the deadline, and what an answer means.
type protocol interface {
	// encode sets p.head to the request. That includes the body, unless there is a p.largeBody. dropped counts headers
	// that are too large.
	encode(p *post, uri string) (dropped int, err error)
	writeBody(conn *conn, body []byte) error
	// readsAfterAnswer reports whether a handler can go on reading the body after its complete answer.
	readsAfterAnswer() bool
	// readAnswer reads and judges the answer. reusable reports that the connection can carry another request.
	readAnswer(ctx context.Context, p *post, conn *conn) (reusable bool)
}

func (t *target) protocol() protocol {
	if t.php != nil {
		return fastCGI{t.php.script}
	}
	return http1{}
}

// http1 is the protocol of an http://, https:// or unix: URL.
type http1 struct{}

// encode sets p.head to the HTTP request, including a small body. dropped counts the headers that were too large.
func (http1) encode(p *post, uri string) (dropped int, err error) {
	p.head, dropped = p.client.appendHead(p.head[:0], uri, p.headers, p.request, p.deadline)
	if len(p.largeBody) == 0 {
		p.head = append(p.head, p.request.Body...)
	}
	return dropped, nil
}

// writeBody writes in pieces, whose count shows that the service still reads.
func (http1) writeBody(conn *conn, body []byte) error {
	const pieceSize = 256 << 10

	for piece := range slices.Chunk(body, pieceSize) {
		if _, err := conn.Write(piece); err != nil {
			return err
		}
		conn.piecesWritten.Add(1)
	}
	return nil
}

func (http1) readsAfterAnswer() bool { return true }
