package forward

import (
	"encoding/pem"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
)

// onEveryTransport runs a test over TCP, TLS and a Unix socket, each with keep-alive and without.
func onEveryTransport(t *testing.T, test func(t *testing.T, serve func(http.HandlerFunc) *Client)) {
	for _, transport := range []string{"TCP", "TLS", "Unix"} {
		for name, headers := range map[string]string{"keep-alive": "", "close": "Connection: close"} {
			t.Run(transport+"/"+name, func(t *testing.T) {
				t.Parallel()

				test(t, func(handler http.HandlerFunc) *Client {
					cfg := serveOver(t, transport, handler)
					cfg.Headers = headers
					return newClient(t, cfg)
				})
			})
		}
	}
}

// serveOver serves until the test ends, and returns the settings that reach the server.
func serveOver(t *testing.T, transport string, handler http.HandlerFunc) Config {
	server := httptest.NewUnstartedServer(handler)
	t.Cleanup(server.Close)

	switch transport {
	case "TLS":
		server.StartTLS()

		caFile := filepath.Join(t.TempDir(), "ca.pem")
		must(t, os.WriteFile(caFile, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600))
		return Config{URL: server.URL, CAFile: caFile}

	case "Unix":
		folder, err := os.MkdirTemp("", "upload") // that of the test is too long for a socket
		must(t, err)
		t.Cleanup(func() { must(t, os.RemoveAll(folder)) })

		path := filepath.Join(folder, "s.sock")
		must(t, server.Listener.Close())
		server.Listener, err = net.Listen("unix", path)
		must(t, err)

		server.Start()
		return Config{URL: "unix:" + path + ":/"}

	default:
		server.Start()
		return Config{URL: server.URL}
	}
}

func TestA204WithoutReadingALargeBodyCausesNoRepeat(t *testing.T) {
	const messages = 3
	body := make([]byte, largeBodySize)

	onEveryTransport(t, func(t *testing.T, serve func(http.HandlerFunc) *Client) {
		var handled atomic.Int64
		client := serve(func(w http.ResponseWriter, _ *http.Request) {
			handled.Add(1)
			w.WriteHeader(http.StatusNoContent)
		})

		for range messages {
			checkOutcome(t, client.Post(t.Context(), &Request{Body: body}), Done)
		}
		wantEqual(t, "requests", int64(messages), handled.Load())
	})
}

func TestAHandlerThatAnswersFirstGetsItsWholeBody(t *testing.T) {
	body := make([]byte, largeBodySize)

	onEveryTransport(t, func(t *testing.T, serve func(http.HandlerFunc) *Client) {
		received := make(chan int64, 1)
		client := serve(func(w http.ResponseWriter, r *http.Request) {
			control := http.NewResponseController(w)
			if err := control.EnableFullDuplex(); err != nil {
				t.Error(err)
			}

			w.Header().Set("Content-Length", "0")
			w.WriteHeader(http.StatusAccepted)
			if err := control.Flush(); err != nil {
				t.Error(err)
			}

			n, err := io.Copy(io.Discard, r.Body)
			if err != nil {
				t.Error(err)
			}
			received <- n
		})

		checkOutcome(t, client.Post(t.Context(), &Request{Body: body}), Done)
		wantEqual(t, "bytes received", int64(largeBodySize), <-received)
	})
}
