package database

import (
	"context"
	"crypto/tls"
	"os"
)

// VerifiesServer reports whether the URL, or libpq's environment, asks to verify the server's certificate.
func (c Config) VerifiesServer() bool {
	target, err := parseURL(c.URL.Reveal())
	if err != nil {
		return false
	}

	caFromEnvironment := target.dialect == PostgreSQL && os.Getenv("PGSSLROOTCERT") != ""
	modeVerifies := target.tls.mode == tlsVerifyCA || target.tls.mode == tlsVerifyFull
	return modeVerifies || target.tls.ca != "" || caFromEnvironment
}

// UsesTLS reports whether the connection is encrypted.
func (c *Conn) UsesTLS(ctx context.Context) (bool, error) {
	if postgres, ok := c.driver.(postgresConn); ok {
		_, encrypted := postgres.conn.Conn().(*tls.Conn)
		return encrypted, nil
	}

	// The MySQL driver does not reveal its socket, so ask the server.
	rows, err := c.Query(ctx, "SHOW SESSION STATUS LIKE 'Ssl_cipher'")
	if err != nil || len(rows) == 0 {
		return false, err
	}

	cipher := rows[0][1]
	return cipher != "", nil
}
