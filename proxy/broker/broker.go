package broker

import (
	"fmt"
	"math"
	"sync/atomic"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/broker/internal/bodies"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/internal/wait"
)

// Types of the AMQP library, for packages that may not import it.
type (
	Delivery   = amqp.Delivery
	Publishing = amqp.Publishing
	Table      = amqp.Table
	Decimal    = amqp.Decimal
	Connection = amqp.Connection
	Channel    = amqp.Channel
	Returned   = amqp.Return
	Blocking   = amqp.Blocking
	AMQPError  = amqp.Error
)

const (
	// NoticeTimeout bounds the wait for a channel's close notice, which the library may send just after a call has failed.
	NoticeTimeout = 100 * time.Millisecond
	CloseTimeout  = 500 * time.Millisecond
)

// Broker dials RabbitMQ. Each queue has its own Broker, which gets its connection from a Pool.
type Broker struct {
	Declare Table         // arguments to declare a missing source queue with; nil: never declare it
	Grants  func() Grants // for permission errors; built on demand, because each queue has a Broker and they list all queues

	config  func() (config.BrokerConfig, error) // called for each dial: credentials may have been rotated
	version string                              // of this program, for the broker's connection list
	connect config.Dialer                       // nil: TCP
	hosts   hostOrder
	window  window

	queue string // as the broker's errors name it
	link  *link
	turn  wait.Semaphore       // held during a call
	seat  atomic.Pointer[seat] // may be nil, or on a closed connection
}

// New returns a Broker that has not connected yet, and shares no connection.
func New(cfg *config.Config) *Broker {
	b := &Broker{config: cfg.ReloadBroker, connect: cfg.BrokerDialer(), version: cfg.Version}
	b.link, b.turn = newLink(b, forConsuming), make(wait.Semaphore, 1)
	b.Grants = func() Grants { return NeededGrants(cfg) }
	b.UseMemory(NewMemory(math.MaxInt64, 1))
	return b
}

// Memory allocates the bodies of all queues' large messages within the process's memory limit. It is safe for concurrent use.
type Memory = bodies.Memory

// NewMemory divides a limit in bytes. prefetch is the sum over all queues.
func NewMemory(limit int64, prefetch int) *Memory {
	return bodies.NewMemory(bodies.Divide(limit, prefetch))
}

// UseMemory limits the bodies of consumers. Call it before Consume.
func (b *Broker) UseMemory(m *Memory) { b.window.store = bodies.NewStore(m, b.queue) }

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

// ServerVersion is the version that the broker reports, such as 3.10.8.
func ServerVersion(conn *Connection) string {
	version, _ := conn.Properties["version"].(string)
	return version
}
