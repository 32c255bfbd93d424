package tempconn

import (
	"context"

	"rabbitonce/proxy/broker"
)

// Dial connects to the broker. The caller must call disconnect. The connection also closes when ctx ends, which is the
// only way to abort a call that the broker does not answer.
func Dial(
	ctx context.Context, client *broker.Broker, purpose broker.Purpose,
) (conn *broker.Connection, disconnect func(), err error) {
	conn, err = client.Dial(ctx, purpose)
	if err != nil {
		return nil, nil, err
	}

	stopWatching := context.AfterFunc(ctx, func() { broker.Disconnect(conn) })
	disconnect = func() {
		stopWatching()
		broker.Disconnect(conn)
	}
	return conn, disconnect, nil
}
