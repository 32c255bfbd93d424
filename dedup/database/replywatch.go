package database

import (
	"context"
	"net"
	"time"
)

// replyWatch opens the network connections to one server, and notices whenever the server answers. That tells a
// distant server from a silent one.
type replyWatch struct {
	dial    func(ctx context.Context, network, address string) (net.Conn, error)
	replied chan struct{} // holds a value if the server has answered since the last receive
}

func newReplyWatch(config Config) *replyWatch {
	watch := &replyWatch{
		dial:    new(net.Dialer).DialContext,
		replied: make(chan struct{}, 1),
	}
	if config.Dial != nil {
		watch.dial = config.Dial.DialContext
	}
	return watch
}

// DialContext opens a watched connection. Accepting the connection counts as the server's first reply.
func (w *replyWatch) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := w.dial(ctx, network, address)
	if err != nil {
		return nil, err
	}

	w.noteReply()
	return &watchedConn{Conn: conn, watch: w}, nil
}

func (w *replyWatch) noteReply() {
	select {
	case w.replied <- struct{}{}:
	default:
	}
}

// untilSilent returns a context that ends once the server has sent nothing for the time limit.
func (w *replyWatch) untilSilent(parent context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(parent)

	go func() {
		for ctx.Err() == nil {
			select {
			case <-w.replied:
			case <-ctx.Done():
			case <-time.After(limit):
				cancel(noAnswerWithin(limit))
			}
		}
	}()

	return ctx, func() { cancel(nil) }
}

// watchedConn reports what it reads to a replyWatch.
type watchedConn struct {
	net.Conn
	watch *replyWatch
}

func (c *watchedConn) Read(buffer []byte) (int, error) {
	n, err := c.Conn.Read(buffer)
	if n > 0 {
		c.watch.noteReply()
	}
	return n, err
}
