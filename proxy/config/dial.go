package config

import (
	"context"
	"net"
	"time"
)

// dialBroker opens a connection to an address of a broker, which has so long to take it.
type DialBroker func(ctx context.Context, address string, limit time.Duration) (net.Conn, error)
