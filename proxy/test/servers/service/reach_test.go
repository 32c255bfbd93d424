//go:build e2e

package service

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

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

// serveOn serves the deployment's service at a listener, with TLS when there is a certificate.
func serveOn(d *fixture.Deployment, listener net.Listener, certificate *tls.Config) {
	server := httptest.NewUnstartedServer(d.Service.Handler())
	_ = server.Listener.Close()
	server.Listener, server.TLS = listener, certificate
	server.Config.ErrorLog = log.New(io.Discard, "", 0) // of handshakes that fail
	if certificate != nil {
		server.StartTLS()
	} else {
		server.Start()
	}
	d.Cleanup(server.Close)
}

// Catches: a socket that is not there yet taken for a mistake, or for an attempt.
func TestUnixSocket(t *testing.T) {
	t.Parallel()
	d := fixture.NewDeployment(t, nil)
	dir, err := os.MkdirTemp("", "s") // a socket's path is short
	d.Must(err)
	t.Cleanup(func() { d.Must(os.RemoveAll(dir)) })
	path := filepath.Join(dir, "app.sock")
	d.Publish("a", "b")
	r := d.Start(fixture.Env{"FORWARD_URL": "unix:" + path + ":/in/{queue}"})
	r.WaitMissing("service")
	listener, err := net.Listen("unix", path)
	d.Must(err)
	serveOn(d, listener, nil)
	d.Answered("a", "b")
	d.Settled()
	d.Once("a", "b")
	if got := d.Posts("a", 1)[0].Path; got != "/in/"+d.Queue {
		t.Errorf("path %s", got)
	}
}

// Catches: a certificate that is not trusted counted as an attempt, or named without its setting; a CA file that is read at start only.
func TestServiceCertificate(t *testing.T) {
	t.Parallel()
	d := fixture.NewDeployment(t, nil)
	dir := t.TempDir()
	theirs, err := testkit.NewAuthority(dir, "theirs")
	d.Must(err)
	another, err := testkit.NewAuthority(dir, "another")
	d.Must(err)
	issued, err := theirs.Issue(testkit.Holder{Name: "app", Hosts: []string{"localhost"}})
	d.Must(err)
	pair, err := tls.LoadX509KeyPair(issued.File, issued.KeyFile)
	d.Must(err)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	d.Must(err)
	serveOn(d, listener, &tls.Config{Certificates: []tls.Certificate{pair}, MinVersion: tls.VersionTLS12})
	trusted := filepath.Join(dir, "trusted.pem")
	fixture.ReplaceFile(t, trusted, readFile(t, theirs.File))
	_, port, _ := net.SplitHostPort(listener.Addr().String())
	r := d.Start(fixture.Env{"FORWARD_URL": "https://localhost:" + port + "/work", "FORWARD_TLS_CA_FILE": trusted, "RETRY_MAX_ATTEMPTS": "1"})
	d.Publish("first")
	d.Answered("first")
	fixture.ReplaceFile(t, trusted, readFile(t, another.File))
	d.Outage(1200 * time.Millisecond) // the connection is kept for less
	d.Publish("a", "b")
	r.WaitMetric(`rabbitonce_request_seconds_count{outcome="unreachable",queue="{queue}"}`, 1)
	r.WaitLine(func(l testkit.LogLine) bool {
		text, _ := l.Fields["error"].(string)
		return l.Fields["part"] == "service" && strings.Contains(text, "certificate")
	})
	fixture.ReplaceFile(t, trusted, readFile(t, theirs.File))
	d.Answered("a", "b")
	d.Settled()
	d.Once("first", "a", "b")
	d.NoDeadLetters()
}

// rawPeer listens and gives each connection to the test, which closes it by returning.
type rawPeer struct {
	listener net.Listener
	work     sync.WaitGroup
}

func startRawPeer(d *fixture.Deployment, handle func(net.Conn)) *rawPeer {
	d.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	d.Must(err)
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
	d.Cleanup(func() {
		for _, r := range d.Replicas { // with their connections
			d.Must(r.Kill())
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
	d := fixture.NewDeployment(t, nil)
	peer := startRawPeer(d, func(connection net.Conn) {
		request, err := http.ReadRequest(bufio.NewReader(connection))
		if err != nil {
			return // a health check
		}
		posts.Add(1)
		_, _ = io.CopyN(io.Discard, request.Body, 1000)
		_, _ = io.WriteString(connection, "HTTP/1.1 413 Too Large\r\nContent-Length: 8\r\nConnection: close\r\n\r\nat most!")
		// What comes after that is not read: closing is a reset.
	})
	d.Start(fixture.Env{"FORWARD_URL": peer.url()})
	large := amqp.Publishing{MessageId: "a", Body: bytes.Repeat([]byte("large "), 1<<20)}
	d.Must(d.Client.PublishTo(d.Ctx, d.Queue, large))
	l := d.DeadLetters(1)[0]
	if l.Headers["x-rabbitonce-reason"] != "rejected" || l.Headers["x-rabbitonce-status"] != int64(413) || l.Headers["x-rabbitonce-response"] != "at most!" ||
		l.Headers["x-rabbitonce-attempts"] != int64(1) || !bytes.Equal(l.Body, large.Body) {
		t.Errorf("%d bytes with %v", len(l.Body), l.Headers)
	}
	d.Settled()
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
