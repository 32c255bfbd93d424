package e2e

import (
	"context"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"rabbitonce/proxy/config"
	"rabbitonce/proxy/internal/kit/testkit"
	"rabbitonce/proxy/outbound"
)

func TestOutboundOnItsOwnBroker(t *testing.T) {
	t.Parallel()
	broker := ownBroker(t, testkit.BrokerOptions{Config: []string{"max_message_size = 300000"}})
	t.Run("refusals", func(t *testing.T) { outboundRefusals(t, broker) })
	t.Run("stuck queue", func(t *testing.T) { outboundStuckQueue(t, broker) })
	t.Run("default exchange", func(t *testing.T) { outboundDefaultExchange(t, broker) })
	t.Run("routes change", func(t *testing.T) { outboundRoutesChange(t, broker) })
	t.Run("missing confirm", func(t *testing.T) { outboundMissingConfirm(t, broker) })
	t.Run("alarm", func(t *testing.T) { outboundAlarm(t, broker) })
	t.Run("chain", func(t *testing.T) { outboundChain(t, broker) })
}

// Catches: a refusal that is blamed on a neighbour, and a permission that publishing or check needs without saying so.
func outboundRefusals(t *testing.T, broker *testkit.Broker) {
	s := newStandOn(t, broker, shared.Redis, nil)
	s.ctl("add_user", "shop", "secret")
	s.ctl("set_permissions", "shop", "^$", s.queue, "^$")
	s.must(s.client.DeclareExchange(s.queue, "topic"))
	s.ctl("set_topic_permissions", "shop", s.queue, "^(bound|stuck)", "^$")
	login := env{"RABBITMQ_URL": "amqp://shop:secret@" + broker.Addr + "/"}
	p := s.startSender(publishOnly, login)
	s.sameAnswer(p.post("amq.default/"+s.queue, "", http.Header{"Idempotency-Key": {"a"}}), "403 access-refused no")
	s.sameAnswer(p.send("bound", "a", strings.Repeat("x", 8*mib)), "413 too-large no")
	other := s.startSender(publishOnly, login)
	stuck := s.stuckQueue(p, other)
	s.must(s.client.Bind(s.dead, "stuck", s.queue))
	for p, c := range map[sender]struct{ key, body, want string }{
		p:     {"forbidden", "", "403 access-refused no"},
		other: {"bound", strings.Repeat("x", 300001), "413 too-large no"},
	} {
		neighbour := p.sendLater("stuck", "neighbour", "{}")
		_, err := s.client.Take(s.ctx, s.dead, 1)
		s.must(err)
		s.sameAnswer(p.send(c.key, "shared", c.body), c.want)
		s.sameAnswer(<-neighbour, noConfirm)
		s.sameAnswer(p.send(c.key, "alone", c.body), c.want)
		p.expect("bound", "next", wasRouted)
	}
	s.resume(stuck)
	login["PUBLISH_TO"] = s.queue + "/bound.*"
	p.wants(login, 0, "the user may write", "check")
	login["PUBLISH_TO"] = s.queue + "/#"
	if strings.HasPrefix(s.ctl("version"), "3.") { // RabbitMQ 4 checks the expiration first
		p.wants(login, 0, "a topic permission refuses some of these keys", "check")
	}
	login["PUBLISH_TO"] = "amq.topic/#"
	p.wants(login, 1, `'^amq\.topic$'`, "check")
}

// stuckQueue binds a queue that does not confirm to the key "stuck". The senders use it first: the broker stops a whole channel
// until a quorum queue has answered that channel's first message.
func (s *stand) stuckQueue(senders ...sender) string {
	s.t.Helper()
	queue := s.queue + ".stuck"
	s.must(s.client.DeclareQuorum(queue, nil))
	s.must(s.client.Bind(queue, "stuck", s.queue))
	for _, p := range senders {
		s.eventually("the queue confirms", func() (bool, error) { return p.send("stuck", "early", "") == wasRouted, nil })
	}
	s.suspend(queue)
	return queue
}

// Catches: a queue without confirms that holds up other keys or exchanges, or collects messages without limit.
func outboundStuckQueue(t *testing.T, broker *testkit.Broker) {
	s := newStandOn(t, broker, shared.Redis, nil)
	p := s.startSender(publishOnly, defaultPublishTimeout)
	stuck := s.stuckQueue(p)
	fresh := s.startSender(publishOnly, defaultPublishTimeout)
	fresh.expect("stuck", "first on its channel", noConfirm)
	fresh.repeatUntilRouted("on a new channel")
	p.expect("stuck", "on the shared channel", noConfirm)
	p.repeatUntilRouted("overtakes")
	counts, _ := sendAtOnce(300, func(id string) string { return p.send("stuck", id, "{}") })
	if counts[noConfirm] != 255 || counts[noRoom] != 45 {
		t.Errorf("answers: %v, want 255 more sent and the rest not", counts)
	}
	s.eventually("another exchange works", func() (bool, error) {
		return p.post("amq.default/"+s.queue, "", http.Header{"Idempotency-Key": {"a"}}) == wasRouted, nil
	})
	s.resume(stuck)
	p.repeatUntilRouted("afterwards")
}

// Catches: queues of the default exchange that share a channel, so that one without confirms uses up the room of all.
func outboundDefaultExchange(t *testing.T, broker *testkit.Broker) {
	s := newStandOn(t, broker, shared.Redis, nil)
	stuck := s.queue + ".stuck"
	p := s.startSender(publishOnly, defaultPublishTimeout, env{"PUBLISH_TO": "amq.default/" + s.queue + ",amq.default/" + stuck})
	sendTo := func(queue, id string) string {
		return p.post("amq.default/"+queue, "{}", http.Header{"Idempotency-Key": {id}})
	}
	s.must(s.client.DeclareQuorum(stuck, nil))
	s.eventually("the queue confirms", func() (bool, error) { return sendTo(stuck, "early") == wasRouted, nil })
	s.suspend(stuck)
	defer s.resume(stuck)
	if counts, _ := sendAtOnce(300, func(id string) string { return sendTo(stuck, id) }); counts[noRoom] == 0 {
		t.Errorf("the queue's channel is not full: %v", counts)
	}
	s.eventually("the other queue works", func() (bool, error) { return sendTo(s.queue, "a") == wasRouted, nil })
}

// Catches: "published": "no" for a message that a queue has, because a later one found the binding or the exchange gone.
func outboundRoutesChange(t *testing.T, broker *testkit.Broker) {
	s := newStandOn(t, broker, shared.Redis, nil)
	p, other := s.startSender(publishOnly), s.startSender(publishOnly)
	stuck := s.stuckQueue(p, other)
	s.must(s.client.Bind(s.dead, "stuck", s.queue))
	first, neighbour := p.sendLater("stuck", "a", "{}"), other.sendLater("stuck", "b", "{}")
	_, err := s.client.Take(s.ctx, s.dead, 2)
	s.must(err)
	s.must(s.client.Unbind(s.dead, "stuck", s.queue))
	s.must(s.client.Unbind(stuck, "stuck", s.queue))
	p.expect("stuck", "a", copyUnrouted)
	p.expect("stuck?unrouted=ok", "a", "200 false")
	p.expect("stuck", "c", wasUnrouted)
	s.must(s.client.DeleteExchange(s.queue))
	other.expect("bound", "d", "404 no-exchange no")
	s.sameAnswer(<-neighbour, noConfirm)
	s.resume(stuck)
	s.sameAnswer(<-first, copyUnrouted)
}

// Catches: a channel that is kept for ever behind a missing confirm, while the AMQP library collects all later ones; messages that
// fail when it is replaced. The test leaves out HTTP, because it takes 65,536 messages.
func outboundMissingConfirm(t *testing.T, broker *testkit.Broker) {
	s := newStandOn(t, broker, shared.Redis, nil)
	cfg, err := config.Load([]string{"RABBITMQ_URL=" + broker.URL, "PUBLISH_TO=amq.direct/#", "PUBLISH_TIMEOUT=10s"}, "test")
	s.must(err)
	publisher := outbound.New(cfg, prometheus.NewRegistry(), slog.New(slog.DiscardHandler))
	ctx, stop := context.WithCancel(s.ctx)
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	running.Go(func() { publisher.Run(ctx) })
	publish := func(key string) *outbound.Failure {
		return publisher.Publish(ctx, &outbound.Message{Exchange: "amq.direct", Key: key})
	}
	stuck := s.queue + ".stuck"
	s.must(s.client.DeclareQuorum(stuck, nil))
	s.must(s.client.Bind(stuck, stuck, "amq.direct"))
	s.eventually("the queue confirms", func() (bool, error) { return publish(stuck) == nil, nil })
	s.suspend(stuck)
	defer s.resume(stuck)
	s.must(s.client.Bind(s.dead, stuck, "amq.direct"))
	overtaken := make(chan *outbound.Failure, 1)
	running.Go(func() { overtaken <- publish(stuck) })
	_, err = s.client.Take(ctx, s.dead, 1)
	s.must(err)
	sendAtOnce(33, func(key string) string {
		for range 2000 {
			if failure := publish(key); failure == nil || failure.Reason != outbound.Unrouted {
				t.Errorf("a message without a binding gave %+v", failure)
				break
			}
		}
		return ""
	})
	if failure := <-overtaken; failure == nil || !strings.Contains(failure.Detail, "the channel closed before the confirm") {
		t.Errorf("the overtaken message gave %+v", failure)
	}
}

// Catches: requests that hang in an alarm, a 503 for a message that arrives, and a 504 whose message is dropped.
func outboundAlarm(t *testing.T, broker *testkit.Broker) {
	s := newStandOn(t, broker, shared.Redis, nil)
	leaving := s.startSender(publishOnly)
	s.withoutRaceDetector()
	p := s.startSender(publishOnly)
	p.expect("bound", "before", wasRouted)
	s.ctl("set_disk_free_limit", "1000000GB")
	s.eventuallyEvery(askDear, "disk alarm", func() (bool, error) {
		return strings.Contains(s.ctl("eval", "rabbit_alarm:get_alarms()."), "disk"), nil
	})
	unknown := 0
	for range 4 {
		unknown += p.flood(wasBlocked, 256<<10, floodLimit)
	}
	leaving.expect("loose", "a", noConfirm)
	leaving.expect("loose", "b", wasBlocked)
	leaving.termWithin(10 * time.Second)
	p.shows("/status", `"state": "blocked"`, "disk")
	p.shows("/", "the broker blocks publishers")
	p.shows("/readyz")
	p.wants(env{"RABBITMQ_URL": broker.URL, "PUBLISH_TO": s.queue + "/#"}, 1, "blocks publishers", "check")
	s.ctl("set_disk_free_limit", "10MB")
	p.shows("/status", `"state": "connected"`)
	p.expect("bound", "after", wasRouted)
	if ready, _, err := s.client.Depth(s.queue); ready != unknown+2 || unknown == 0 {
		t.Errorf("the queue has %d messages (%v), want %d + 2", ready, err, unknown)
	}
}
