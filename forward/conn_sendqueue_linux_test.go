package forward

import (
	"io"
	"testing"
)

// A write that is blocked shows nothing of what the service reads meanwhile.
func TestProgressOfAnUploadShowsWithoutAWrite(t *testing.T) {
	const size = 1 << 10

	mayRead := make(chan struct{})
	hasRead := make(chan error)
	server := newRawServer(t, "unix", t.TempDir()+"/s", func(c *rawConn) {
		<-mayRead
		_, err := io.CopyN(io.Discard, c.reader, size)
		hasRead <- err
		c.untilClosed()
	})

	conn, err := newTestClient(t, "unix:"+server.listener.Addr().String()+":/").dial(t.Context())
	must(t, err)
	defer conn.abort()

	_, err = conn.Write(make([]byte, size))
	before := conn.uploadProgress()

	close(mayRead)
	must(t, <-hasRead)
	must(t, err)

	if conn.uploadProgress() == before {
		t.Errorf("the progress is still %v after the service has read", before)
	}
}
