package wire

import (
	"bufio"
	"net"
	"runtime"
	"sync"
	"time"
)

const (
	batchBytes = 64 << 10
	// batchYields bounds how long a steady flow of writes can hold back the first one.
	batchYields = 8
	// After a batch of at least busyWrites, the next one waits up to gatherTimeout to become as large. One message makes fewer writes.
	busyWrites    = 4
	gatherTimeout = 2 * time.Millisecond
	// lastBatchTimeout is how long Close waits for a stalled socket.
	lastBatchTimeout = 100 * time.Millisecond
)

// BatchConn joins writes. The AMQP library writes each message by itself, which costs a system call here, and a wake-up and a disk
// sync in the broker. Only on a busy connection does a write wait for others.
//
// As with the socket's own buffer, a successful Write does not mean that the broker got the bytes: only a confirm does.
type BatchConn struct {
	net.Conn
	written chan struct{} // has a token if there was a write since the flusher last looked
	stop    func()        // ends the flusher and waits for it

	mu     sync.Mutex // held while the socket stalls, so that Write stalls too
	buffer *bufio.Writer
	writes int // since the buffer was last sent
}

// NewBatchConn starts a goroutine that runs until Close.
func NewBatchConn(conn net.Conn) *BatchConn {
	c := &BatchConn{Conn: conn, written: make(chan struct{}, 1), buffer: bufio.NewWriterSize(conn, batchBytes)}
	var flusher sync.WaitGroup
	closed := make(chan struct{})
	flusher.Go(func() { c.flushUntil(closed) })
	c.stop = sync.OnceFunc(func() {
		close(closed)
		flusher.Wait()
	})
	return c
}

// Write implements net.Conn. After a batch has failed, every Write returns its error.
func (c *BatchConn) Write(p []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	select {
	case c.written <- struct{}{}:
	default:
	}
	if len(p) > c.buffer.Available() { // the buffer sends itself
		c.writes = 0
	}
	c.writes++
	return c.buffer.Write(p)
}

// Close sends the last batch first: when the broker ends a connection, the library writes its reply and closes at once.
func (c *BatchConn) Close() error {
	_ = c.SetWriteDeadline(time.Now().Add(lastBatchTimeout))
	c.stop()
	c.flush()
	return c.Conn.Close()
}

func (c *BatchConn) flushUntil(closed <-chan struct{}) {
	previous := 0
	for {
		select {
		case <-c.written:
			if previous >= busyWrites {
				c.gather(previous, closed)
			}
			c.yieldToWriters()
			previous = c.flush()
		case <-closed:
			return
		}
	}
}

// flush returns how many writes the batch had.
func (c *BatchConn) flush() (writes int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	_ = c.buffer.Flush() // the buffer keeps the error, and a broken socket fails Read too
	select {
	case <-c.written: // its write is in this batch
	default:
	}
	writes, c.writes = c.writes, 0
	return writes
}

// gather waits until the batch has that many writes, gatherTimeout is over, or the connection closes.
func (c *BatchConn) gather(writes int, closed <-chan struct{}) {
	timeout := time.After(gatherTimeout)
	for !c.holds(writes) {
		select {
		case <-c.written:
		case <-timeout:
			return
		case <-closed:
			return
		}
	}
}

func (c *BatchConn) holds(writes int) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.writes >= writes
}

// yieldToWriters lets other goroutines run for as long as that brings further writes. It does not show in speed, but without it
// no batch begins: 200 ready writes then take about 200 system calls, instead of at most 50.
func (c *BatchConn) yieldToWriters() {
	for range batchYields {
		runtime.Gosched()
		select {
		case <-c.written:
		default:
			return
		}
	}
}
