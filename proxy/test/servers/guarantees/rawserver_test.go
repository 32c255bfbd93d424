//go:build servers

package guarantees

import (
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
)

// rawServer is written on sockets. It takes one connection at a time, and its first read for the whole request.
type rawServer struct {
	job func(request string) (answer string)

	runs   []string // for each run of the job, the body, or all that was read if that has no body
	silent int      // connections that brought no data
}

func (s *rawServer) serve(listener net.Listener) {
	for {
		conn, err := listener.Accept()
		if err != nil {
			return
		}

		s.handle(conn)
	}
}

func (s *rawServer) handle(conn net.Conn) {
	defer conn.Close()

	buffer := make([]byte, 64<<10)
	n, _ := conn.Read(buffer) //nolint:errcheck // such a server looks only at the data
	request := string(buffer[:n])
	s.note(request)

	if request != "" {
		_, _ = io.WriteString(conn, s.job(request)) //nolint:errcheck // rabbitonce would report a lost answer
	}
}

func (s *rawServer) note(request string) {
	_, body, hasBody := strings.Cut(request, "\r\n\r\n")
	switch {
	case request == "":
		s.silent++
	case hasBody && body != "":
		s.runs = append(s.runs, body)
	default:
		s.runs = append(s.runs, request)
	}
}

// Catches: a request that arrives in parts, and any request without a message, such as a probe. A first request that waited for
// a sign from the server would need one of those. The only other connection is the test of the port at the start.
func TestG9AServerOnRawSocketsRunsOnceForEachMessage(t *testing.T) {
	t.Parallel()
	const success = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\nConnection: close\r\n\r\nOK"

	for name, job := range map[string]func(request string) string{
		"answers whatever it reads": func(string) string { return success },
		"answers late and with a date": func(string) string {
			time.Sleep(250 * time.Millisecond)
			return strings.Replace(success, "\r\n", "\r\nDate: Mon, 05 Jan 2026 10:00:00 GMT\r\n", 1)
		},
		"splits its first line unchecked": func(request string) string {
			line, _, _ := strings.Cut(request, "\r\n")
			if len(strings.Fields(line)) != 3 {
				return "" // it has crashed
			}
			return success
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := fixture.Deploy(t, shared, nil)

			server := &rawServer{job: job}
			listener, err := net.Listen("tcp", "127.0.0.1:0")
			d.Must(err)
			var serving sync.WaitGroup
			serving.Go(func() { server.serve(listener) })
			stop := sync.OnceFunc(func() {
				d.Must(listener.Close())
				serving.Wait()
			})
			t.Cleanup(stop)

			orders := fixture.IDs("order", 8)
			for _, id := range orders {
				d.PublishMessages(fixture.Text(id, id))
			}
			d.Start(fixture.Env{"FORWARD_URL": "http://" + listener.Addr().String() + "/orders"})
			d.Settled()
			stop()

			must.Equal(t, "runs of the job", orders, slices.Sorted(slices.Values(server.runs)))
			must.Equal(t, "connections without data", 1, server.silent)
			d.NoDeadLetters()
		})
	}
}
