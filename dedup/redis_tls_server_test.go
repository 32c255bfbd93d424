//go:build servers

package dedup

import (
	"context"
	"crypto/x509"
	"net"
	"os"
	"testing"

	"rabbitonce/dedup/secure"
)

// newTLSServer listens for TLS on its own port and for plain text on its
// socket, and wants a client certificate of the authority.
func newTLSServer(t *testing.T, dir string, a *authority) *redisServer {
	t.Helper()
	cert, key := a.issue(t, dir, "server", "redis.example.com")
	port, err := freePort()
	must(t, err)
	s := newServer(t,
		"--tls-port", port, "--tls-cert-file", cert, "--tls-key-file", key, "--tls-ca-cert-file", a.file, "--tls-auth-clients", "yes")
	return &redisServer{address: "127.0.0.1:" + port, dir: s.dir}
}

func TestTLS(t *testing.T) {
	_, err := x509.SystemCertPool() // otherwise the first handshake reads it, within its timeout
	must(t, err)

	dir := t.TempDir()
	ours, foreign := newAuthority(t, dir, "ours"), newAuthority(t, dir, "foreign")
	server := newTLSServer(t, dir, ours)
	cert, key := ours.issue(t, dir, "client")
	_, port, _ := net.SplitHostPort(server.address)
	for name, test := range map[string]struct {
		url, ca, cert, key, serverName string
		want                           string // "": it works
	}{
		"all as it should be":     {"rediss://127.0.0.1:" + port, ours.file, cert, key, "", ""},
		"a name of its own":       {"rediss://127.0.0.1:" + port, ours.file, cert, key, "redis.example.com", ""},
		"another name":            {"rediss://127.0.0.1:" + port, ours.file, cert, key, "other.example.com", "not other.example.com"},
		"not checked":             {"rediss://127.0.0.1:" + port + "?skip_verify=true", "", cert, key, "", ""},
		"the system's":            {"rediss://127.0.0.1:" + port, "", cert, key, "", "unknown authority"},
		"another authority":       {"rediss://127.0.0.1:" + port, foreign.file, cert, key, "", "unknown authority"},
		"no certificate":          {"rediss://127.0.0.1:" + port, ours.file, "", "", "", "certificate required|redis closed the connection"},
		"plain text to that port": {"redis://127.0.0.1:" + port, "", "", "", "", "redis closed the connection"},
	} {
		t.Run(name, func(t *testing.T) {
			s := openStore(t, Config{
				Store: StoreRedis, RedisURL: secure.Secret(test.url),
				RedisTLSCAFile: test.ca, RedisTLSCertFile: test.cert, RedisTLSKeyFile: test.key, RedisTLSServerName: test.serverName,
			})
			if r := claimRequest(testKey(t)); test.want == "" {
				wantClaim(t, s, r, Claimed)
			} else {
				wantError(t, "claim", errOf(s.Claim(t.Context(), r)), test.want)
			}
		})
	}
}

func TestCertificatesAreReadAgain(t *testing.T) {
	dir := t.TempDir()
	ours, foreign := newAuthority(t, dir, "ours"), newAuthority(t, dir, "foreign")
	server := newTLSServer(t, dir, ours)
	cert, key := foreign.issue(t, dir, "client")
	s := openStore(t, Config{
		Store: StoreRedis, RedisURL: secure.Secret("rediss://" + server.address),
		RedisTLSCAFile: ours.file, RedisTLSCertFile: cert, RedisTLSKeyFile: key,
	})
	r := claimRequest(testKey(t))
	_, err := s.Claim(context.Background(), r)
	wantError(t, "with a certificate of another authority", err, "unknown certificate authority|redis closed the connection")
	ours.issue(t, dir, "client") // the same files
	wantClaim(t, s, r, Claimed)
	must(t, os.Remove(cert))
	s.backend.(*redisBackend).dropConnections("")
	_, err = s.Claim(context.Background(), r)
	wantError(t, "without the file", err, "REDIS_TLS_CERT_FILE")
}
