package broker

import (
	"context"
	"slices"

	"rabbitonce/proxy/config"
)

// ErrQueueUnreachable means that a consumer's connection is open, but its node has no contact with the queue.
var ErrQueueUnreachable = errorf(endQueueDown, "the broker's node does not reach the queue")

// IsQueueDown reports whether err says that a queue exists, but cannot be reached.
func IsQueueDown(err error) bool { return EndReasonOf(err) == endQueueDown }

// HostOf returns the host and port of a connection, as RABBITMQ_URL has them.
func HostOf(conn *Connection) string { return conn.RemoteAddr().String() }

// Hosts lists the distinct addresses in RABBITMQ_URL, sorted. It returns nil while the settings are invalid.
func (b *Broker) Hosts() []string {
	_, endpoints, err := b.readSettings()
	if err != nil {
		return nil
	}

	var hosts []string
	for _, endpoint := range endpoints {
		hosts = append(hosts, endpoint.Address())
	}

	slices.Sort(hosts)
	return slices.Compact(hosts)
}

// DialAddress connects to one of [Broker.Hosts].
func (b *Broker) DialAddress(ctx context.Context, address string, purpose Purpose) (*Connection, error) {
	cfg, endpoints, err := b.readSettings()
	if err != nil {
		return nil, err
	}

	i := slices.IndexFunc(endpoints, func(e config.Endpoint) bool { return e.Address() == address })
	if i < 0 {
		return nil, errorf(endSettings, "RABBITMQ_URL: no longer lists %s", address)
	}
	return b.DialHost(ctx, &cfg, endpoints[i], purpose, FailoverTimeout)
}

// LatestConnection returns the queue's connection, which may be closed, or nil if the queue has never connected.
func (b *Broker) LatestConnection() *Connection {
	handle := b.handle.Load()
	if handle == nil {
		return nil
	}
	return handle.conn.Connection
}

// LeaveHost closes conn, and makes the whole process prefer other hosts for a while. Only closing the connection ends
// the calls that wait for a node that is cut off from its cluster.
func (b *Broker) LeaveHost(conn *Connection) {
	b.demoted.Add(HostOf(conn))
	Disconnect(conn)
}

// putDemotedLast moves the demoted hosts to the end of endpoints. The host that was demoted most recently comes last,
// so that a process that has left every host tries them in turn.
func (b *Broker) putDemotedLast(endpoints []config.Endpoint) {
	slices.SortStableFunc(endpoints, func(first, second config.Endpoint) int {
		return b.demoted.Since(first.Address()).Compare(b.demoted.Since(second.Address()))
	})
}
