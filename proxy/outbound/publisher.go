package outbound

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/publish"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/status"
	"rabbitonce/proxy/wait"
)

// Message is a message with its destination. The caller must have checked the length of its short strings.
type Message struct {
	Exchange string
	Key      string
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
	broker       *broker.Broker
	requesters   requesterProbe
	timeout      time.Duration
	queueToCount string // a consumed queue, for the watchdog; "" if there is none
	log          *slog.Logger
	dependency   *flow.Dependency
	state        atomic.Pointer[state] // only Run replaces it
}

// state is an immutable snapshot of the publisher's connection.
type state struct {
	status   status.Publishing
	conn     *connection   // nil unless connected
	replaced chan struct{} // closed when there is a newer state
}

// New returns a Publisher that connects in Run.
func New(cfg *config.Config, registry prometheus.Registerer, log *slog.Logger) *Publisher {
	up := promauto.With(registry).NewGauge(prometheus.GaugeOpts{
		Name: "rabbitonce_publishing_up",
		Help: "1 while the service can publish.",
	})

	p := &Publisher{
		broker:     broker.New(cfg),
		requesters: requesterProbe{broker: broker.New(cfg), seen: &recentAddresses{}},
		timeout:    cfg.Publish.Timeout,
		log:        log,
		dependency: flow.NewDependency("publishing", log, up),
	}

	if len(cfg.QueueNames) > 0 {
		p.queueToCount = cfg.QueueNames[0]
	}

	p.state.Store(&state{
		status:   status.Publishing{State: status.PublishingAway, Since: time.Now(), Problem: status.NotReachedYet},
		replaced: make(chan struct{}),
	})
	return p
}

// SetFreeConnections sets [broker.Broker.FreeConnections] for the publisher's connections. Call it before Run.
func (p *Publisher) SetFreeConnections(free func() bool) {
	p.broker.FreeConnections = free
	p.requesters.broker.FreeConnections = free
}

// RememberRequesters lets direct replies skip the probe of a requester that was there at most d ago. A reply then
// succeeds even if its requester has just left. Call it before Run.
func (p *Publisher) RememberRequesters(d time.Duration) { p.requesters.seen.lifetime = d }

// Run connects and reconnects until ctx ends.
func (p *Publisher) Run(ctx context.Context) {
	defer p.requesters.broker.Close()

	pauses := wait.Backoff{First: 50 * time.Millisecond, Last: time.Second}
	for ctx.Err() == nil {
		conn, err := publish.Dial(ctx, p.broker, broker.ForService, p.log)
		switch {
		case err == nil:
			p.serve(ctx, conn)
			pauses.Reset()
		case ctx.Err() == nil: // the dial failed, and not because of a shutdown
			p.setState(status.PublishingAway, nil, p.broker.Advise(err))
		}

		_ = wait.Sleep(ctx, pauses.Next())
	}
}

// serve makes a connection available to Publish until it ends, except during the broker's memory or disk alarms. A
// blocked connection stays open: closing it would lose what the broker has not read.
func (p *Publisher) serve(ctx context.Context, dialed *publish.Conn) {
	closed := dialed.NotifyClose(make(chan *broker.AMQPError, 1))
	conn := newConnection(dialed, p.timeout)
	defer conn.wait()

	if p.queueToCount != "" {
		dialed.Watchdog.SetQueueToCount(p.queueToCount)
	}

	stop := context.AfterFunc(ctx, dialed.Disconnect)
	defer stop()

	p.setState(status.PublishingConnected, conn, nil)

	// Watch returns when the connection has ended.
	dialed.Alarm.Watch(func(alarm error) {
		if alarm != nil {
			p.setState(status.PublishingBlocked, nil, alarm)
		} else {
			p.setState(status.PublishingConnected, conn, nil)
		}
	})

	if ctx.Err() == nil { // a shutdown is no outage
		notice := <-closed
		p.setState(status.PublishingAway, nil, broker.ChannelEnd(notice))
	}
}

// setState replaces the state, updates the log and the metric, and wakes the calls of Publish that wait for a change.
// Either conn or problem is nil.
func (p *Publisher) setState(name string, conn *connection, problem error) {
	previous := p.state.Load()
	next := &state{
		status:   status.Publishing{State: name, Since: time.Now()},
		conn:     conn,
		replaced: make(chan struct{}),
	}
	if previous.status.State == name { // only the problem may have changed
		next.status.Since = previous.status.Since
	}

	if problem != nil {
		next.status.Problem = problem.Error()
		p.dependency.Down(problem)
	} else {
		p.dependency.Up()
	}

	p.state.Store(next)
	close(previous.replaced)
}

// Status returns the state of the connection.
func (p *Publisher) Status() *status.Publishing {
	s := p.state.Load().status
	s.Since = s.Since.UTC()
	return &s
}

// Publish sends m at most once, and returns nil if the broker routed and confirmed it before ctx ended.
func (p *Publisher) Publish(ctx context.Context, m *Message) *Failure {
	return p.PublishInOrder(ctx, m, func() {})
}

// PublishInOrder is like Publish, and calls queued whenever a channel accepts m for writing. A message that is published
// to the same exchange after that call follows m, unless the channel fails. On the default exchange, this holds for
// messages to the same queue.
func (p *Publisher) PublishInOrder(ctx context.Context, m *Message, queued func()) *Failure {
	for {
		current := p.state.Load()
		if failure := p.reasonToGiveUp(ctx, &current.status); failure != nil {
			return failure
		}

		if current.conn == nil || current.conn.amqp.IsClosed() { // wait for the next connection
			select {
			case <-current.replaced:
			case <-ctx.Done():
			}
			continue
		}

		// A direct reply is sent only if its requester is still there.
		if failure := p.requesters.check(ctx, m); failure != nil {
			return failure
		}

		// Try again only if the message was certainly not sent.
		result := current.conn.publish(ctx, m, current.replaced, queued)
		if result != notWritten {
			return result
		}
	}
}

// reasonToGiveUp returns why an unsent message cannot wait any longer, or nil if it can. A message does not wait during
// an alarm, or for a broker that has been away for longer than PUBLISH_TIMEOUT.
func (p *Publisher) reasonToGiveUp(ctx context.Context, current *status.Publishing) *Failure {
	switch current.State {
	case status.PublishingBlocked:
		return Failf(BrokerBlocked, "%s", current.Problem)
	case status.PublishingAway:
		if ctx.Err() != nil || time.Since(current.Since) > p.timeout {
			return Failf(BrokerAway, "no connection to the broker: %s", current.Problem)
		}
	}

	if ctx.Err() != nil {
		return Failf(NoRoom, "not sent within PUBLISH_TIMEOUT: the broker is slow, or has not confirmed earlier messages")
	}
	return nil
}
