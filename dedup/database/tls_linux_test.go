package database

import (
	"crypto/tls"
	"encoding/pem"
	"io"
	"net"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// The certificate of httptest names 127.0.0.1, but not localhost. Linux reads the system's CAs once, from SSL_CERT_FILE.
func TestTheSystemsCAsVouchOnlyForTheNamedHost(t *testing.T) {
	web := httptest.NewTLSServer(nil)
	web.Close()

	caFile := filepath.Join(t.TempDir(), "ca.pem")
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: web.Certificate().Raw})
	if err := os.WriteFile(caFile, ca, 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("SSL_CERT_FILE", caFile)

	for name, c := range map[string]struct {
		scheme, host, query string
		envMode, envCA      string
		accepted            bool
	}{
		"postgres, another host":   {scheme: "postgres", host: "localhost", query: "sslmode=verify-ca"},
		"postgres, without SNI":    {scheme: "postgres", host: "localhost", query: "sslmode=verify-ca&sslsni=0"},
		"postgres, PGSSLMODE":      {scheme: "postgres", host: "localhost", envMode: "verify-ca"},
		"postgres, system as a CA": {scheme: "postgres", host: "localhost", query: "sslmode=verify-ca", envCA: "system"},
		"postgres, its host":       {scheme: "postgres", host: "127.0.0.1", query: "sslmode=verify-ca", accepted: true},
		"postgres, a CA file":      {scheme: "postgres", host: "localhost", query: "sslmode=verify-ca&sslrootcert=" + caFile, accepted: true},
		"postgres, PGSSLROOTCERT":  {scheme: "postgres", host: "localhost", query: "sslmode=verify-ca", envCA: caFile, accepted: true},
		"postgres, require":        {scheme: "postgres", host: "localhost", query: "sslmode=require", accepted: true},
		"mysql, another host":      {scheme: "mysql", host: "localhost", query: "ssl-mode=VERIFY_CA"},
		"mysql, as in JDBC":        {scheme: "mysql", host: "localhost", query: "verifyServerCertificate=true"},
		"mysql, its host":          {scheme: "mysql", host: "127.0.0.1", query: "ssl-mode=VERIFY_CA", accepted: true},
		"mysql, a CA file":         {scheme: "mysql", host: "localhost", query: "ssl-mode=VERIFY_CA&ssl-ca=" + caFile, accepted: true},
		"mysql, require":           {scheme: "mysql", host: "localhost", query: "ssl-mode=REQUIRED", accepted: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv("PGSSLMODE", c.envMode)
			t.Setenv("PGSSLROOTCERT", c.envCA)

			listener, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			handshake := make(chan error, 1)
			go func() { handshake <- acceptTLS(listener, c.scheme, web.TLS.Certificates) }()

			_, port, err := net.SplitHostPort(listener.Addr().String())
			if err != nil {
				t.Fatal(err)
			}

			loginErr := tryLogin(t, c.scheme+"://u:p@"+c.host+":"+port+"/shop?"+c.query)
			_ = listener.Close()

			if err := <-handshake; (err == nil) != c.accepted {
				t.Errorf("want accepted: %t; the server saw %v, and the client %v", c.accepted, err, loginErr)
			}
		})
	}
}

func tryLogin(t *testing.T, url string) error {
	target, err := parseURL(url)
	if err != nil {
		t.Fatal(err)
	}

	opener := postgresOpener
	if target.dialect == MySQL {
		opener = mysqlOpener
	}
	open, err := opener(Config{Timeout: time.Minute}, target, target.hosts[0])
	if err != nil {
		t.Fatal(err)
	}

	_, err = open(t.Context())
	return err
}

// acceptTLS plays a database for one connection, up to the end of the TLS handshake.
func acceptTLS(listener net.Listener, scheme string, certificates []tls.Certificate) error {
	conn, err := listener.Accept()
	if err != nil {
		return err
	}
	defer conn.Close()
	defer listener.Close()

	greeting, requestSize, consent := "", int64(8), "S"
	if scheme == "mysql" { // a greeting of protocol 10, with CLIENT_PROTOCOL_41 and CLIENT_SSL
		greeting, requestSize, consent = "\x12\x00\x00\x00\x0a8\x00\x01\x00\x00\x00saltsalt\x00\x01\x0a", 36, ""
	}

	if _, err := io.WriteString(conn, greeting); err != nil {
		return err
	}
	if _, err := io.CopyN(io.Discard, conn, requestSize); err != nil {
		return err
	}
	if _, err := io.WriteString(conn, consent); err != nil {
		return err
	}
	return tls.Server(conn, &tls.Config{Certificates: certificates}).Handshake()
}
