//go:build e2e

package e2e

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/internal/dev/kit/must"
	"rabbitonce/proxy/internal/dev/kit/testkit"
)

// serveOn serves the stand's service at a listener, with TLS when there is a certificate.
func (s *stand) serveOn(listener net.Listener, certificate *tls.Config) {
	server := httptest.NewUnstartedServer(s.Service.Handler())
	_ = server.Listener.Close()
	server.Listener, server.TLS = listener, certificate
	server.Config.ErrorLog = log.New(io.Discard, "", 0) // of handshakes that fail
	if certificate != nil {
		server.StartTLS()
	} else {
		server.Start()
	}
	s.Cleanup(server.Close)
}

// Catches: a socket that is not there yet taken for a mistake, or for an attempt.
func TestUnixSocket(t *testing.T) {
	t.Parallel()
	s := newStand(t, nil)
	dir, err := os.MkdirTemp("", "s") // a socket's path is short
	s.Must(err)
	t.Cleanup(func() { s.Must(os.RemoveAll(dir)) })
	path := filepath.Join(dir, "app.sock")
	s.Publish("a", "b")
	r := s.start(env{"FORWARD_URL": "unix:" + path + ":/in/{queue}"})
	r.WaitMissing("service")
	listener, err := net.Listen("unix", path)
	s.Must(err)
	s.serveOn(listener, nil)
	s.Answered("a", "b")
	s.Settled()
	s.Once("a", "b")
	if got := s.Posts("a", 1)[0].Path; got != "/in/"+s.Queue {
		t.Errorf("path %s", got)
	}
}

// Catches: a certificate that is not trusted counted as an attempt, or named without its setting; a CA file that is read at start only.
func TestServiceCertificate(t *testing.T) {
	t.Parallel()
	s := newStand(t, nil)
	dir := t.TempDir()
	theirs, err := testkit.NewAuthority(dir, "theirs")
	s.Must(err)
	another, err := testkit.NewAuthority(dir, "another")
	s.Must(err)
	issued, err := theirs.Issue(testkit.Holder{Name: "app", Hosts: []string{"localhost"}})
	s.Must(err)
	pair, err := tls.LoadX509KeyPair(issued.File, issued.KeyFile)
	s.Must(err)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	s.Must(err)
	s.serveOn(listener, &tls.Config{Certificates: []tls.Certificate{pair}, MinVersion: tls.VersionTLS12})
	trusted := filepath.Join(dir, "trusted.pem")
	writeFile(t, trusted, readFile(t, theirs.File))
	_, port, _ := net.SplitHostPort(listener.Addr().String())
	r := s.start(env{"FORWARD_URL": "https://localhost:" + port + "/work", "FORWARD_TLS_CA_FILE": trusted, "RETRY_MAX_ATTEMPTS": "1"})
	s.Publish("first")
	s.Answered("first")
	writeFile(t, trusted, readFile(t, another.File))
	s.Outage(1200 * time.Millisecond) // the connection is kept for less
	s.Publish("a", "b")
	r.WaitMetric(`rabbitonce_request_seconds_count{outcome="unreachable",queue="{queue}"}`, 1)
	r.WaitLine(func(l testkit.LogLine) bool {
		text, _ := l.Fields["error"].(string)
		return l.Fields["part"] == "service" && strings.Contains(text, "certificate")
	})
	writeFile(t, trusted, readFile(t, theirs.File))
	s.Answered("a", "b")
	s.Settled()
	s.Once("first", "a", "b")
	s.NoDeadLetters()
}

// rawPeer listens and gives each connection to the test, which closes it by returning.
type rawPeer struct {
	listener net.Listener
	work     sync.WaitGroup
}

func (s *stand) rawPeer(handle func(net.Conn)) *rawPeer {
	s.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	s.Must(err)
	p := &rawPeer{listener: listener}
	p.work.Go(func() {
		for {
			connection, err := listener.Accept()
			if err != nil {
				return
			}
			p.work.Go(func() {
				defer connection.Close()
				handle(connection)
			})
		}
	})
	s.Cleanup(func() {
		for _, r := range s.Replicas { // with their connections
			s.Must(r.Kill())
		}
		_ = listener.Close()
		p.work.Wait()
	})
	return p
}

func (p *rawPeer) url() string { return "http://" + p.listener.Addr().String() + "/work" }

// Catches: the early refusal of a large body taken for a broken connection, and the message sent again.
func TestRefusedWhileTheBodyIsSent(t *testing.T) {
	t.Parallel()
	var posts atomic.Int32
	s := newStand(t, nil)
	peer := s.rawPeer(func(connection net.Conn) {
		request, err := http.ReadRequest(bufio.NewReader(connection))
		if err != nil {
			return // a health check
		}
		posts.Add(1)
		_, _ = io.CopyN(io.Discard, request.Body, 1000)
		_, _ = io.WriteString(connection, "HTTP/1.1 413 Too Large\r\nContent-Length: 8\r\nConnection: close\r\n\r\nat most!")
		// What comes after that is not read: closing is a reset.
	})
	s.start(env{"FORWARD_URL": peer.url(), "FORWARD_ON_UNKNOWN": "deadletter"})
	large := amqp.Publishing{MessageId: "a", Body: bytes.Repeat([]byte("large "), 1<<20)}
	s.Must(s.Client.PublishTo(s.Ctx, s.Queue, large))
	l := s.DeadLetters(1)[0]
	if l.Headers["x-rabbitonce-reason"] != "rejected" || l.Headers["x-rabbitonce-status"] != int64(413) || l.Headers["x-rabbitonce-response"] != "at most!" ||
		l.Headers["x-rabbitonce-attempts"] != int64(1) || !bytes.Equal(l.Body, large.Body) {
		t.Errorf("%d bytes with %v", len(l.Body), l.Headers)
	}
	s.Settled()
	if n := posts.Load(); n != 1 {
		t.Errorf("%d POSTs", n)
	}
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	must.Succeed(t, err)
	return string(text)
}
