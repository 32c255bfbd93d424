package e2e

import (
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
)

// disguised returns a RABBITMQ_URL at which the stand's broker behaves like another. Each pair of texts, of equal length, is
// replaced in both directions. The frames in question are small, and arrive in one piece.
func (s *stand) disguised(pairs ...string) env {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	s.must(err)
	s.t.Cleanup(func() { _ = listener.Close() })
	replacer := strings.NewReplacer(pairs...)
	relay := func(to, from net.Conn) {
		defer to.Close()
		buffer := make([]byte, 64<<10)
		for n, err := from.Read(buffer); err == nil; n, err = from.Read(buffer) {
			_, _ = to.Write([]byte(replacer.Replace(string(buffer[:n]))))
		}
	}
	go func() {
		for client, err := listener.Accept(); err == nil; client, err = listener.Accept() {
			if server, err := net.Dial("tcp", s.broker.Addr); err == nil {
				go relay(server, client)
				go relay(client, server)
			}
		}
	}()
	return env{"RABBITMQ_URL": s.broker.URLVia(listener.Addr().String())}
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
			s.must(s.client.Delete(s.queue))
			s.must(s.client.Delete(s.dead))
			s.must(s.client.DeclareAutoDelete(s.queue, nil))
			s.publish("a")
			settings := s.redriveEnv(s.disguised(pairs...), env{"PUBLISH_TO": "amq.default/" + s.queue, "SIDECAR_ADDR": "127.0.0.1:0"})
			checked := s.run(settings, "check")
			if left, err := s.client.Drain(s.queue); err != nil || len(left) != 1 || left[0].Redelivered {
				t.Errorf("the queue has %d messages (%v), want one that was never delivered", len(left), err)
			}
			if declared, err := s.client.Exists(s.dead); declared || err != nil {
				t.Errorf("the dead-letter queue exists: %t, %v", declared, err)
			}
			if checked.code != 0 {
				t.Errorf("check failed: %+v", checked)
			}
		})
	}
}

// Catches: idle channels that use up channel_max for good, and a burst that fails instead of waiting for a channel.
func TestFewChannelsServeManyQueues(t *testing.T) {
	t.Parallel()
	const tune = "\x00\x0a\x00\x1e" // the method that offers channel_max; the broker then enforces what the client accepts
	s := newStand(t, nil)
	queues := ids(s.queue+".to", 8)
	for _, queue := range queues {
		s.must(s.client.DeclareClassic(queue, nil))
	}
	p := s.startSender(publishOnly, s.disguised(tune+"\x07\xff", tune+"\x00\x06"),
		env{"PUBLISH_TO": "amq.default/" + strings.Join(queues, ",amq.default/")})
	send := func(queue string) {
		s.sameAnswer(p.post("amq.default/"+queue, "{}", http.Header{"Idempotency-Key": {"a"}}), wasRouted)
	}
	for _, queue := range queues {
		send(queue)
	}
	var burst sync.WaitGroup
	for i := range 10 * len(queues) {
		burst.Go(func() { send(queues[i%len(queues)]) })
	}
	burst.Wait()
	for _, queue := range queues {
		if ready, _, err := s.client.Depth(queue); ready != 11 {
			t.Errorf("%s has %d messages (%v), want 11", queue, ready, err)
		}
	}
}

// Catches: a name that looks like a mistake and is refused though its queue exists, or is declared though it may be a mistake.
func TestOddQueueNamesAreConsumedButNotDeclared(t *testing.T) {
	t.Parallel()
	s := newStand(t, nil)
	existing, missing := []string{s.queue + " events", s.queue + "#1", s.queue + ";b"}, s.queue+" # a comment"
	for _, queue := range existing {
		s.must(s.client.DeclareClassic(queue, nil))
	}
	settings := env{"QUEUES": strings.Join(append(existing, missing), ","), "RABBITMQ_DECLARE": "true"}
	replica := s.start(settings)
	for i, id := range ids("m", len(existing)) {
		s.must(s.client.PublishTo(s.ctx, existing[i], message(id)))
		s.answered(id)
	}
	s.eventually("the missing queue is reported", func() (bool, error) {
		return strings.Contains(replica.Logs.Text(), "no queue '"+missing+"'"), nil
	})
	if declared, err := s.client.Exists(missing); declared || err != nil {
		t.Errorf("the missing queue exists: %t, %v", declared, err)
	}
	if n := strings.Count(replica.Logs.Text(), "QUEUES_VERBATIM=true"); n < 4 {
		t.Errorf("%d warnings name QUEUES_VERBATIM, want 4", n)
	}
	s.start(settings, env{"QUEUES_VERBATIM": "true"})
	s.eventually("the queue is declared", func() (bool, error) { return s.client.Exists(missing) })
}
