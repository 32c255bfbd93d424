package outbound

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"rabbitonce/proxy/backoff"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/internal/publishconn"
	"rabbitonce/proxy/status"
)

// Message is a message with its destination. The caller must have checked the length of its short strings.
type Message struct {
	Exchange, Key string
	broker.Publishing
}

// WireName returns the name that an exchange has in AMQP.
func WireName(exchange string) string {
	if exchange == config.DefaultExchange {
		return ""
	}
	return exchange
}

// Publisher keeps one connection to the broker. It is safe for concurrent use.
type Publisher struct {
	broker     *broker.Broker
	requesters requesters
	timeout    time.Duration
	dependency *flow.Dependency
	state      atomic.Pointer[state] // only Run replaces it
}

// state is immutable.
type state struct {
	status.Publishing
	conn     *connection   // nil unless connected
	replaced chan struct{} // closed when there is a newer state
}

// New returns a Publisher that connects in Run.
func New(cfg *config.Config, registry prometheus.Registerer, log *slog.Logger) *Publisher {
	up := promauto.With(registry).NewGauge(prometheus.GaugeOpts{Name: "rabbitonce_publishing_up", Help: "1 while the service can publish."})
	p := &Publisher{
		broker: broker.New(cfg), requesters: requesters{broker.New(cfg)}, timeout: cfg.Publish.Timeout,
		dependency: flow.NewDependency("publishing", log, up),
	}
	p.state.Store(&state{
		Publishing: status.Publishing{State: status.PublishingAway, Since: time.Now(), Problem: status.NotReachedYet},
		replaced:   make(chan struct{}),
	})
	return p
}

// Run connects and reconnects until ctx ends.
func (p *Publisher) Run(ctx context.Context) {
	defer p.requesters.broker.Close()
	pause := backoff.Backoff{First: 50 * time.Millisecond, Last: time.Second}
	for ctx.Err() == nil {
		if conn, err := publishconn.Dial(ctx, p.broker, broker.ForService); err == nil {
			p.serve(ctx, conn)
			pause.Reset()
		} else if ctx.Err() == nil {
			p.setState(status.PublishingAway, nil, p.broker.Advise(err))
		}
		_ = backoff.Sleep(ctx, pause.Next())
	}
}

// serve offers a connection until it ends. A blocked connection stays open: closing it would lose what the broker has not read.
func (p *Publisher) serve(ctx context.Context, conn *publishconn.Conn) {
	closed := conn.NotifyClose(make(chan *broker.AMQPError, 1))
	c := &connection{amqp: conn, timeout: p.timeout, places: newPlaces(int(conn.Config.ChannelMax)), channels: map[route]*channel{}}
	defer c.wait()
	defer context.AfterFunc(ctx, conn.Disconnect)()
	p.setState(status.PublishingConnected, c, nil)
	conn.Alarm.Watch(func(alarm error) {
		if alarm != nil {
			p.setState(status.PublishingBlocked, nil, alarm)
		} else {
			p.setState(status.PublishingConnected, c, nil)
		}
	})
	if ctx.Err() == nil {
		p.setState(status.PublishingAway, nil, broker.ChannelEnd(<-closed))
	}
}

func (p *Publisher) setState(name string, conn *connection, problem error) {
	previous := p.state.Load()
	next := &state{Publishing: status.Publishing{State: name, Since: time.Now()}, conn: conn, replaced: make(chan struct{})}
	if previous.State == name {
		next.Since = previous.Since
	}
	if problem != nil {
		next.Problem = problem.Error()
		p.dependency.Down(problem)
	} else {
		p.dependency.Up()
	}
	p.state.Store(next)
	close(previous.replaced)
}

// Status returns the state of the connection.
func (p *Publisher) Status() *status.Publishing {
	s := p.state.Load().Publishing
	s.Since = s.Since.UTC()
	return &s
}

// Publish sends m at most once, and returns nil if the broker routed and confirmed it before ctx ended.
func (p *Publisher) Publish(ctx context.Context, m *Message) *Failure {
	for {
		switch s := p.state.Load(); {
		case s.State == status.PublishingBlocked:
			return Failf(BrokerBlocked, "%s", s.Problem)
		case s.State == status.PublishingAway && (ctx.Err() != nil || time.Since(s.Since) > p.timeout):
			return Failf(BrokerAway, "no connection to the broker: %s", s.Problem)
		case ctx.Err() != nil:
			return Failf(NoRoom, "not sent within PUBLISH_TIMEOUT: the broker is slow, or has not confirmed earlier messages")
		case s.conn == nil || s.conn.amqp.IsClosed():
			select {
			case <-s.replaced:
			case <-ctx.Done():
			}
		default:
			if failure := p.requesters.check(ctx, m); failure != nil {
				return failure
			}
			if failure := s.conn.publish(ctx, m, s.replaced); failure != notWritten {
				return failure
			}
		}
	}
}
