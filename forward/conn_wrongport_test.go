package forward

import (
	"errors"
	"sync/atomic"
	"testing"
)

// likeNode takes part in a TLS handshake, and closes any other connection without a byte.
func likeNode(c *rawConn) {
	if first, _ := c.reader.Peek(1); len(first) == 1 && first[0] == 22 {
		c.send("\x15\x03\x03\x00\x02\x02\x28") // the alert handshake_failure
		c.untilClosed()
	}
}

func saying(text string) func(*rawConn) {
	return func(c *rawConn) { c.request(); c.send(text) }
}

func TestAPortOfAnotherProtocolIsUnreachableUntilItSpeaksHTTP(t *testing.T) {
	for name, c := range map[string]struct {
		serve func(*rawConn)
		want  error
	}{
		"Node with TLS": {likeNode, ErrTLSPort},
		"RabbitMQ":      {saying("AMQP\x00\x00\x09\x01"), ErrNotHTTP},
		"MySQL":         {saying("\x95\x00\x00\x00\x0a8.4.0\x00"), ErrNotHTTP},
		"gRPC":          {saying("\x00\x00\x06\x04\x00\x00\x00\x00\x00\x00\x05\x00\x00\x40\x00"), ErrNotHTTP},
		"SSH":           {saying("SSH-2.0-OpenSSH_9.2\r\n"), ErrNotHTTP},
	} {
		t.Run(name, func(t *testing.T) {
			var corrected atomic.Bool
			server := newRawServer(t, "tcp", "127.0.0.1:0", func(conn *rawConn) {
				if corrected.Load() {
					saying(answerOK)(conn)
				} else {
					c.serve(conn)
				}
			})
			client := newTestClient(t, server.url())
			result := client.Post(t.Context(), &Request{})
			checkOutcome(t, result, Unreachable)
			withHealthPath := newTestClient(t, server.url(), func(c *Config) { c.HealthPath = "/healthz" })
			for _, err := range []error{result.Err, client.Probe(t.Context()), withHealthPath.Probe(t.Context())} {
				if !errors.Is(err, c.want) {
					t.Errorf("%v, want %v", err, c.want)
				}
			}
			corrected.Store(true)
			must(t, client.Probe(t.Context()))
			checkOutcome(t, client.Post(t.Context(), &Request{}), Done)

			corrected.Store(false) // a port that has spoken HTTP may have done the work
			client.Close()
			checkOutcome(t, client.Post(t.Context(), &Request{}), Unknown)
		})
	}
}

func TestAServiceThatMayHaveWorkedIsNotTakenForAWrongPort(t *testing.T) {
	for _, answer := range []string{"", "stored\n", "PHP Warning: x\r\n" + answerOK} {
		client := newTestClient(t, newRawServer(t, "tcp", "127.0.0.1:0", func(c *rawConn) {
			if first, _ := c.reader.Peek(1); string(first) == "P" {
				saying(answer)(c)
			}
		}).url())
		checkOutcome(t, client.Post(t.Context(), &Request{}), Unknown)
		must(t, client.Probe(t.Context()))
	}
}

func TestAPortThatServesHTTPBesideAnotherProtocolMayHaveWorked(t *testing.T) {
	for name, other := range map[string]func(*rawConn){
		"TLS":  likeNode,
		"gRPC": saying("\x00\x00\x06\x04\x00\x00\x00\x00\x00\x00\x05\x00\x00\x40\x00"),
	} {
		t.Run(name, func(t *testing.T) {
			client := newTestClient(t, newRawServer(t, "tcp", "127.0.0.1:0", func(c *rawConn) {
				switch method, _ := c.reader.Peek(4); string(method) {
				case "POST":
					c.request() // the handler works, and crashes
				case "GET ":
					saying("HTTP/1.1 400 Bad Request\r\n\r\n")(c)
				default:
					other(c)
				}
			}).url())
			checkOutcome(t, client.Post(t.Context(), &Request{}), Unknown)
			must(t, client.Probe(t.Context()))
		})
	}
}
