package broker

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	configpkg "rabbitonce/proxy/config"
)

// broker dials RabbitMQ. Each queue has a connection of its own, so that whatever ends one disturbs no other queue,
// and so has publishing, because the broker stops reading a connection that published while an alarm is on, acks
// included.
type Broker struct {
	config  func() (configpkg.BrokerConfig, error) // read again at each dial: credentials may have been rotated
	version string                                 // of the program, for the broker's list of connections
	Declare Table                                  // how a source queue that is missing is declared; nil: it is waited for
	Grants  grants                                 // what a user needs, for the words of errors
	hosts   hostOrder
	connect configpkg.Dialer // nil: by the network
	Frame   atomic.Int64         // bytes a frame may have on the latest connection; 0 before the first

	mu   sync.Mutex
	conn *Connection // the consumer's connection; nil or closed when there is none
}

func New(cfg *configpkg.Config) *Broker {
	return &Broker{config: cfg.ReloadBroker, connect: cfg.BrokerDialer(), version: cfg.Version, Grants: NeededGrants(cfg)}
}

// sourceArguments declare a source queue that is missing, with RABBITMQ_DECLARE; nil without. Order needs one consumer
// at a time.
func SourceArguments(c *configpkg.Config, q configpkg.Queue) Table {
	switch {
	case !c.RabbitMQDeclare:
		return nil
	case q.Ordering.Enabled():
		return Table{"x-queue-type": "quorum", "x-single-active-consumer": true}
	}
	return Table{"x-queue-type": "quorum"}
}

// consuming returns the consumer's connection, dialling when there is none.
func (b *Broker) consuming(ctx context.Context) (*Connection, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.conn != nil && !b.conn.IsClosed() {
		return b.conn, nil
	}
	conn, err := b.Dial(ctx, forConsuming)
	if err != nil {
		return nil, err
	}
	b.conn = conn
	return conn, nil
}

// close ends the consumer's connection; unacknowledged deliveries go back to their queues.
func (b *Broker) Close() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.conn != nil {
		_ = b.conn.CloseDeadline(time.Now().Add(CloseTimeout))
	}
}

// Disconnect closes conn, which fails every call that waits on it. It does not wait long for an unresponsive broker.
func Disconnect(conn *Connection) { _ = conn.CloseDeadline(time.Now().Add(CloseTimeout)) }

// WithChannel runs f on a temporary channel, because the broker closes the channel of an operation that it refuses.
func WithChannel(conn *Connection, f func(*Channel) error) error {
	ch, err := conn.Channel()
	if err != nil {
		return fmt.Errorf("open channel: %w", Explain(err))
	}
	defer func() { _ = ch.Close() }()
	return f(ch)
}
