package forward

import (
	"bufio"
	"context"
	"io"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// serveVersion answers each request of a connection with the version's name, which has three letters.
func serveVersion(conn net.Conn, version string, work time.Duration) {
	defer conn.Close()

	for reader := bufio.NewReader(conn); ; {
		if _, err := http.ReadRequest(reader); err != nil {
			return
		}

		time.Sleep(work)
		if _, err := io.WriteString(conn, "HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\n"+version); err != nil {
			return
		}
	}
}

func TestRequestsFollowTheSwitchOfATCPBalancer(t *testing.T) {
	const senders = 4

	for name, c := range map[string]struct{ work, pause time.Duration }{
		"with pauses":                   {time.Millisecond, 500 * time.Millisecond},
		"without pauses":                {300 * time.Millisecond, 0},
		"requests that outlast the age": {70 * time.Second, 600 * time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				switchAt := time.Now().Add(10 * time.Second)
				var connections atomic.Int64

				balancer := func(context.Context, string, string) (net.Conn, error) {
					version := "old"
					if time.Now().After(switchAt) {
						version = "new"
					}

					connections.Add(1)
					ours, theirs := net.Pipe()
					go serveVersion(theirs, version, c.work)
					return ours, nil
				}
				client := newTestClient(t, "http://balancer/", func(cfg *Config) {
					cfg.Dial = balancer
					cfg.Timeout = 2 * time.Minute
				})

				var sending sync.WaitGroup
				for range senders {
					sending.Go(func() {
						for time.Since(switchAt) < 4*time.Minute && !t.Failed() {
							sentAfter := time.Since(switchAt)
							result := client.Post(t.Context(), &Request{})

							checkOutcome(t, result, Done)
							if sentAfter > time.Minute && string(result.Excerpt) != "new" {
								t.Errorf("a request reached the old version %v after the switch", sentAfter)
							}
							time.Sleep(c.pause)
						}
					})
				}
				sending.Wait()

				if got := connections.Load(); got > 5*senders {
					t.Errorf("%d connections, want one a minute for each sender", got)
				}
			})
		})
	}
}

// Node's server.close waits for as long as a connection stays busy.
func TestALocalConnectionIsRetiredASecondAfterItsFirstAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &newTestClient(t, "http://127.0.0.1:1/").pool
		p.maxLocalAge = maxLocalAge

		socket := &closableConn{}
		conn := newConn(socket, socket)
		conn.local = true
		time.Sleep(5 * time.Second) // in the listen queue

		firstAnswer := time.Now()
		for p.put(conn); p.get() == conn; p.put(conn) {
			time.Sleep(100 * time.Millisecond)
		}

		wantEqual(t, "closed", true, socket.closed)
		wantEqual(t, "age", time.Second, time.Since(firstAnswer))
	})
}
