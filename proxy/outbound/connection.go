package outbound

import (
	"context"
	"strings"
	"sync"
	"time"

	"rabbitonce/proxy/broker/publish"
	"rabbitonce/proxy/broker/republish"
	"rabbitonce/proxy/config"
)

// alarmGrace is how long a sent message may still wait for its confirm once the broker blocks the connection.
const alarmGrace = 200 * time.Millisecond

// route identifies the messages that share a channel.
type route struct {
	exchange string
	queue    string // only on the default exchange
}

// routeOf returns the route of a message. All queues that the broker has named share one route, because each request
// may have its own reply queue.
func routeOf(m *Message) route {
	switch {
	case m.Exchange != config.DefaultExchange:
		return route{exchange: m.Exchange}
	case strings.HasPrefix(m.Key, config.BrokerNamedPrefix):
		return route{exchange: m.Exchange, queue: config.BrokerNamedPrefix}
	default:
		return route{exchange: m.Exchange, queue: m.Key}
	}
}

// connection is one AMQP connection with its channels. It is never reopened.
type connection struct {
	amqp    *publish.Conn
	timeout time.Duration // PUBLISH_TIMEOUT
	permits channelSemaphore
	work    sync.WaitGroup

	mu       sync.Mutex
	channels map[route]*channel // nil after the connection's end
}

// newConnection returns a connection without channels.
func newConnection(conn *publish.Conn, timeout time.Duration) *connection {
	return &connection{
		amqp:     conn,
		timeout:  timeout,
		permits:  newChannelSemaphore(int(conn.Config.ChannelMax)),
		channels: map[route]*channel{},
	}
}

// publish hands m to its channel and waits for the result. After notWritten the caller may try again. interrupted is
// closed when the connection is blocked or lost. queued is called when the channel has accepted m.
func (c *connection) publish(ctx context.Context, m *Message, interrupted <-chan struct{}, queued func()) *Failure {
	maxSize := republish.HeaderRoom(m.Publishing, c.amqp.FrameSize)
	size := republish.TableSize(m.Headers)
	if size > maxSize { // the broker would close the whole connection
		return Failf(Invalid,
			"the headers have %d bytes, but the broker's frame_max leaves room for %d: move data into the body",
			size, maxSize)
	}

	ch := c.channelFor(m)
	if ch == nil { // the connection has ended
		return notWritten
	}

	result := make(chan *Failure, 1)
	select {
	case ch.requests <- request{message: m, result: result}:
		queued()

		failure := awaitResult(ctx, result, interrupted)
		if failure != nil && failure.Reason == NoConfirm {
			c.amqp.Watchdog.NoteMissingConfirm()
		}
		if failure != nil && failure.Reason == Nacked {
			if m.Exchange == config.DefaultExchange {
				c.amqp.Watchdog.SetQueueToCount(m.Key)
			}
			c.amqp.Watchdog.NoteRefusal()
		}
		return failure
	case <-ch.retired:
		return ch.retiredResult
	case <-interrupted:
		return notWritten
	case <-ctx.Done():
		if !ch.hasPermit.Load() { // the channel still waits for a place within channel_max
			return c.permits.exhaustedFailure()
		}
		return notWritten
	}
}

// awaitResult waits for the result of a message that a channel has taken. It gives up when ctx ends, or alarmGrace
// after interrupted is closed.
func awaitResult(ctx context.Context, result <-chan *Failure, interrupted <-chan struct{}) *Failure {
	var graceOver <-chan time.Time

	for {
		select {
		case failure := <-result:
			return failure
		case <-interrupted:
			interrupted = nil // start the grace period only once
			graceOver = time.After(alarmGrace)
		case <-graceOver:
			return Failf(NoConfirm,
				"sent, but the connection was blocked or lost before the confirm: the message may still arrive")
		case <-ctx.Done():
			return Failf(NoConfirm, "sent, but not confirmed within PUBLISH_TIMEOUT: the message may still arrive")
		}
	}
}

// channelFor returns the channel of m, which may still be opening, or nil after the connection's end.
func (c *connection) channelFor(m *Message) *channel {
	route := routeOf(m)

	c.mu.Lock()
	defer c.mu.Unlock()

	ch := c.channels[route]
	ended := c.channels == nil
	if ch == nil && !ended {
		ch = newChannel(c, route)
		c.channels[route] = ch
		c.work.Go(ch.run)
	}
	return ch
}

// forget removes the channel of a route, so that the route's next message opens a new one.
func (c *connection) forget(r route) {
	c.mu.Lock()
	defer c.mu.Unlock()

	delete(c.channels, r)
}

// wait waits for the goroutines of a connection that has ended.
func (c *connection) wait() {
	c.mu.Lock()
	c.channels = nil
	c.mu.Unlock()

	c.work.Wait()
}
