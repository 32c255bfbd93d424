package outbound

import (
	"context"
	"strings"
	"sync"
	"time"

	"rabbitonce/proxy/config"
	"rabbitonce/proxy/internal/publishconn"
	"rabbitonce/proxy/republish"
)

// alarmGrace is how long a sent message may still wait for its confirm once the broker blocks the connection.
const alarmGrace = 200 * time.Millisecond

// route identifies the messages that share a channel.
type route struct{ exchange, queue string }

// connection is one AMQP connection with its channels. It is never reopened.
type connection struct {
	amqp    *publishconn.Conn
	timeout time.Duration // PUBLISH_TIMEOUT
	places  places
	work    sync.WaitGroup

	mu       sync.Mutex
	channels map[route]*channel // nil after the connection's end
}

// publish hands m to its channel and waits for the result. interrupted is closed when the connection is blocked or lost.
func (c *connection) publish(ctx context.Context, m *Message, interrupted <-chan struct{}) *Failure {
	room := republish.HeaderRoom(m.Publishing, c.amqp.FrameSize)
	if size := republish.TableSize(m.Headers); size > room { // the broker would close the whole connection
		return Failf(Invalid, "the headers have %d bytes, but the broker's frame_max leaves room for %d: move data into the body", size, room)
	}
	ch := c.channelFor(m)
	if ch == nil {
		return notWritten
	}
	result := make(chan *Failure, 1)
	select {
	case ch.requests <- request{m, result}:
		return awaitResult(ctx, result, interrupted)
	case <-ch.retired:
		return ch.forWaiting
	case <-interrupted:
	case <-ctx.Done():
		if !ch.placed.Load() {
			return c.places.full()
		}
	}
	return notWritten
}

func awaitResult(ctx context.Context, result <-chan *Failure, interrupted <-chan struct{}) *Failure {
	var graceOver <-chan time.Time
	for {
		select {
		case failure := <-result:
			return failure
		case <-interrupted:
			interrupted, graceOver = nil, time.After(alarmGrace)
		case <-graceOver:
			return Failf(NoConfirm, "sent, but the connection was blocked or lost before the confirm: the message may still arrive")
		case <-ctx.Done():
			return Failf(NoConfirm, "sent, but not confirmed within PUBLISH_TIMEOUT: the message may still arrive")
		}
	}
}

// channelFor returns the channel of m, which may still be opening, or nil after the connection's end.
func (c *connection) channelFor(m *Message) *channel {
	r := route{exchange: m.Exchange}
	if m.Exchange == config.DefaultExchange {
		r.queue = m.Key
		if strings.HasPrefix(m.Key, config.BrokerNamedPrefix) { // each request may have its own reply queue
			r.queue = config.BrokerNamedPrefix
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.channels != nil && c.channels[r] == nil {
		c.channels[r] = newChannel(c, r)
		c.work.Go(c.channels[r].run)
	}
	return c.channels[r]
}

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
