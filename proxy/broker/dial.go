package broker

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"rabbitonce/proxy/config"
)

const (
	// reachTimeout is how long a host has to accept a connection, and once more to say its first word.
	reachTimeout = 10 * time.Second
	// FailoverTimeout is the same when there are other hosts to try.
	FailoverTimeout = 3 * time.Second
	// loginTimeout bounds the rest of the handshake: a broker may ask others about a user.
	loginTimeout = 10 * time.Second
	// heartbeat is the interval asked of the broker, and how long it may be silent.
	heartbeat = 10 * time.Second
	// closeTimeout bounds an orderly close; a peer that does not answer is left.
	CloseTimeout = 500 * time.Millisecond
)

// purpose is what a connection is for, as the broker's list of connections shows it.
type Purpose string

const (
	forConsuming  Purpose = "consumer"
	ForPublishing Purpose = "publisher"
)

// dial opens a connection to the first host that takes one.
func (b *Broker) Dial(ctx context.Context, why Purpose) (*Connection, error) {
	cfg, err := b.config()
	if err != nil {
		return nil, NewError(endSettings, err)
	}
	endpoints, err := config.ParseBrokerURL(cfg.RabbitMQURL.Reveal())
	if err != nil {
		return nil, NewError(endSettings, fmt.Errorf("RABBITMQ_URL: %w", err))
	}
	reach := reachTimeout
	if len(endpoints) > 1 {
		reach = FailoverTimeout
	}
	var failures dialFailures
	for _, e := range b.hosts.order(endpoints) {
		conn, err := b.DialHost(ctx, &cfg, e, why, reach)
		b.hosts.tried(e, err)
		if err == nil {
			return conn, nil
		}
		failures = append(failures, fmt.Errorf("%s: %w", e.Address(), err))
		if ctx.Err() != nil {
			break
		}
	}
	return nil, failures.trouble()
}

func dialTCP(ctx context.Context, address string, limit time.Duration) (net.Conn, error) {
	conn, err := (&net.Dialer{Timeout: limit}).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	return conn, nil
}

// dialHost connects to one host and logs in.
func (b *Broker) DialHost(ctx context.Context, cfg *config.BrokerConfig, e config.Endpoint, why Purpose, reach time.Duration) (*Connection, error) {
	who, err := cfg.Login(e)
	if err != nil {
		return nil, NewError(endSettings, err)
	}
	connect := b.connect
	if connect == nil {
		connect = dialTCP
	}
	raw, err := connect(ctx, e.Address(), reach)
	if err != nil {
		return nil, NewError(endUnreachable, err)
	}
	watched := &watchedConn{Conn: raw, address: e.Address(), patience: heartbeat, writes: why == forConsuming}
	watched.greeted = func() { _ = watched.SetDeadline(time.Now().Add(loginTimeout)) }
	stop := context.AfterFunc(ctx, func() { _ = raw.Close() }) // ends a handshake that shutdown interrupts
	defer stop()
	_ = watched.SetDeadline(time.Now().Add(reach))
	conn, err := b.handshake(ctx, cfg, watched, e, who, why)
	if err != nil {
		_ = raw.Close()
		return nil, err
	}
	return conn, nil
}

func (b *Broker) handshake(ctx context.Context, cfg *config.BrokerConfig, plain net.Conn, e config.Endpoint, who config.Login, why Purpose) (*Connection, error) {
	conn, refusal := plain, func() error { return nil }
	if e.TLS {
		var err error
		if conn, err = startTLS(ctx, cfg, plain, e.Address()); err != nil {
			return nil, err
		}
		watched := newAlertConn(conn)
		conn, refusal = watched, watched.alert
	}
	if why != ForPublishing {
		conn = newLongLongConn(conn)
	}
	opened, err := openConnection(conn, e.Vhost, who, "rabbitonce "+string(why), b.version)
	if alert := refusal(); err != nil && alert != nil {
		err = alert // the library may only say that the connection is closed
	}
	if err != nil {
		return nil, loginError(err, who, e.TLS)
	}
	return opened, nil
}

// loginError says what is wrong with a handshake. The library takes every loss of the connection in the handshake for
// a refusal; a broker that refuses says so, since it is asked to (see wordedAuth).
func loginError(err error, who config.Login, overTLS bool) error {
	e, ok := errors.AsType[*AMQPError](err)
	switch {
	case !ok && overTLS && alertRemedy(err.Error()) != "":
		return NewError(endTLS, errors.New(err.Error()+alertRemedy(err.Error())))
	case !ok && overTLS:
		return NewError(endTLS, fmt.Errorf("connection lost before the login: %w%s", err, silentRefusal))
	case !ok:
		return NewError(endNetwork, fmt.Errorf("connection lost before the login: %w", err))
	case isNoMechanism(e) && who.External:
		t := NewError(endLoginRefused, errors.New("the broker does not offer a login by certificate (EXTERNAL)"))
		t.remedy = "enable its plugin rabbitmq_auth_mechanism_ssl and auth_mechanisms, or give RABBITMQ_PASSWORD"
		return t
	case isNoMechanism(e):
		t := NewError(endLoginRefused, errors.New("the broker does not offer a login by password (PLAIN)"))
		t.remedy = "allow it in its auth_mechanisms, or give a client certificate and no password"
		return t
	case !e.Server && e.Code == AccessRefused:
		return NewError(endNetwork, errors.New("connection lost during the login"))
	case !e.Server && alertRemedy(e.Reason) != "":
		return NewError(endTLS, errors.New(e.Reason+alertRemedy(e.Reason)))
	case !e.Server && overTLS:
		return NewError(endTLS, fmt.Errorf("connection lost before the login: %s%s", e.Reason, silentRefusal))
	case !e.Server:
		return NewError(endNetwork, fmt.Errorf("connection lost before the login: %s; is this the port of AMQP, and does it want TLS (amqps://)?", e.Reason))
	}
	said := Explain(err)
	if t, ok := errors.AsType[*Error](said); ok && who.External && t.why == endLoginRefused {
		t.remedy = "is the name in RABBITMQ_TLS_CERT_FILE that of a user? The broker's ssl_cert_login_from says which name counts"
	}
	return said
}

// dialFailures is an error for each host.
type dialFailures []error

// trouble is one error that names all hosts. Its reason is the first that is not just an unreachable host: that one a
// person has to do something about.
func (f dialFailures) trouble() error {
	why, words := endUnreachable, make([]string, len(f))
	for i, err := range f {
		words[i] = err.Error()
		if end := EndReasonOf(err); why == endUnreachable {
			why = end
		}
	}
	t := &Error{why: why, err: errors.New(strings.Join(words, ", "))}
	for _, err := range f {
		if one, ok := errors.AsType[*Error](err); ok && t.Refused == nil {
			t.Refused = one.Refused
		}
	}
	return t
}

// hostOrder is in which order the hosts are tried: at random, so that not all replicas sit on one, and those that
// failed last time after the others. Safe for concurrent use.
type hostOrder struct {
	mu     sync.Mutex
	failed map[string]bool
}

func (o *hostOrder) order(endpoints []config.Endpoint) []config.Endpoint {
	o.mu.Lock()
	defer o.mu.Unlock()
	var good, bad []config.Endpoint
	for _, i := range rand.Perm(len(endpoints)) {
		if e := endpoints[i]; o.failed[e.Address()] {
			bad = append(bad, e)
		} else {
			good = append(good, e)
		}
	}
	return slices.Concat(good, bad)
}

func (o *hostOrder) tried(e config.Endpoint, err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.failed == nil {
		o.failed = map[string]bool{}
	}
	o.failed[e.Address()] = err != nil
}
