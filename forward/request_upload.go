package forward

import (
	"context"
	"errors"
	"os"
	"time"
)

const (
	// maxStall is how long a service that has answered may read nothing, before the upload is given up.
	maxStall = 10 * time.Second
	// stallChecks is how often the upload's progress is looked at in that time.
	stallChecks = 10
)

var errUploadStalled = errors.New("the service has stopped reading the body")

// writeBodyAndReadAnswer writes the large body while it reads the answer, because the service may answer early.
//
// After an early success the handler may still be reading, even if the server has announced that it will close, as Tomcat
// does. So the upload goes on. If the service ends it, the handler did not want the body, and the success stands. If the
// deadline, a shutdown or a lost lease ends it, the outcome is Unknown.
//
// The upload has to wait only if the unread body exceeds the connection's buffers: a few hundred kB on a Unix socket.
func (p *post) writeBodyAndReadAnswer(ctx context.Context, conn *conn) (reusable bool) {
	writeDone := make(chan error, 1)
	go func() { writeDone <- p.client.protocol.writeBody(conn, p.largeBody) }()

	reusable = p.client.protocol.readAnswer(ctx, p, conn)

	if !p.seen.statesSuccess() || !p.client.protocol.readsAfterAnswer() {
		conn.interruptWrites()
		writeErr := <-writeDone
		return reusable && writeErr == nil
	}

	writeErr := p.awaitUpload(conn, writeDone)
	if errors.Is(writeErr, os.ErrDeadlineExceeded) {
		p.noteStop(uploading, p.seen.Status, p.wrapError(ctx, "while the body was sent, after an early answer", writeErr))
		return false
	}
	return reusable && writeErr == nil
}

// awaitUpload waits for the write of a large body for as long as the service takes more of it, and returns its error.
func (p *post) awaitUpload(conn *conn, writeDone <-chan error) error {
	patience := min(maxStall, time.Until(p.deadline)/3) // a stall must show before the deadline
	if patience <= 0 {
		return <-writeDone // the deadline has ended the write
	}

	progress := conn.uploadProgress()
	for idleChecks := 0; idleChecks < stallChecks; {
		select {
		case err := <-writeDone:
			return err
		case <-time.After(patience / stallChecks):
		}

		idleChecks++
		if latest := conn.uploadProgress(); latest != progress {
			progress = latest
			idleChecks = 0
		}
	}

	conn.interruptWrites()
	<-writeDone //nolint:errcheck // it only reports the interruption
	return errUploadStalled
}

// uploadProgress returns a value that changes when the service reads. The written bytes alone would not do: a blocked
// write wakes only when about a megabyte has left, so a slow reader would seem to have stopped.
func (c *conn) uploadProgress() [2]int64 {
	return [2]int64{c.piecesWritten.Load(), int64(queuedBytes(c.socket))}
}
