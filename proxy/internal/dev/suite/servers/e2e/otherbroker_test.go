//go:build e2e

package e2e

import (
	"encoding/binary"
	"net"
	"strings"
	"testing"
)

// disguised returns a RABBITMQ_URL at which the stand's broker behaves like another. Each pair of texts, of equal length, is
// replaced in both directions. The frames in question are small, and arrive in one piece.
func (s *stand) disguised(pairs ...string) env {
	replacer := strings.NewReplacer(pairs...)
	return s.relayed(func(to net.Conn, _ bool, data []byte) { _, _ = to.Write([]byte(replacer.Replace(string(data)))) })
}

// relayed returns a RABBITMQ_URL at which pass decides what reaches the other side.
func (s *stand) relayed(pass func(to net.Conn, toBroker bool, data []byte)) env {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	s.Must(err)
	s.Cleanup(func() { _ = listener.Close() })
	relay := func(to, from net.Conn, toBroker bool) {
		defer to.Close()
		buffer := make([]byte, 64<<10)
		for n, err := from.Read(buffer); err == nil; n, err = from.Read(buffer) {
			pass(to, toBroker, buffer[:n])
		}
	}
	go func() {
		for client, err := listener.Accept(); err == nil; client, err = listener.Accept() {
			if server, err := net.Dial("tcp", s.Broker.Addr); err == nil {
				go relay(server, client, true)
				go relay(client, server, false)
			}
		}
	}()
	return env{"RABBITMQ_URL": s.Broker.URLVia(listener.Addr().String())}
}

const defaultFrameMax = 128 << 10

// tuning is the end of the frame connection.tune. A broker holds a client to the values that the client has accepted.
func tuning(frameMax uint32, heartbeatSeconds uint16) string {
	return string(binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint32(nil, frameMax), heartbeatSeconds)) + "\xce"
}

// Catches: a probe that relies on its refusal, and that on another broker deletes a queue, declares one or delivers a message.
func TestCheckIsHarmlessOnOtherBrokers(t *testing.T) {
	t.Parallel()
	for name, pairs := range map[string][]string{
		"nothing is refused": {
			"\x08RabbitMQ", "\x08SomeAMQP", "x-priority", "x-unknown1", "x-stream-offset", "x-unknown-other", "x-max-age", "x-unknown",
			"\x04none", "\x049999",
		},
		"only the priority is refused": {
			"invalid arg 'x-priority'", "x-priority is no integer", "of queue type", "-------------", "x-stream-offset", "x-unknown-other",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newStand(t, nil)
			s.Must(s.Client.Delete(s.Queue))
			s.Must(s.Client.Delete(s.Dead))
			s.Must(s.Client.DeclareAutoDelete(s.Queue, nil))
			s.Publish("a")
			settings := s.Settings(s.disguised(pairs...), env{"PUBLISH_TO": "amq.default/" + s.Queue, "SIDECAR_ADDR": "127.0.0.1:0"})
			checked := s.run(settings, "check")
			if left, err := s.Client.Drain(s.Queue); err != nil || len(left) != 1 || left[0].Redelivered {
				t.Errorf("the queue has %d messages (%v), want one that was never delivered", len(left), err)
			}
			if declared, err := s.Client.Exists(s.Dead); declared || err != nil {
				t.Errorf("the dead-letter queue exists: %t, %v", declared, err)
			}
			if checked.code != 0 {
				t.Errorf("check failed: %+v", checked)
			}
		})
	}
}
