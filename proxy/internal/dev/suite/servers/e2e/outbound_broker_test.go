//go:build e2e

package e2e

import (
	"net/http"
	"strings"
	"testing"

	"rabbitonce/proxy/internal/dev/kit/fixture"
	"rabbitonce/proxy/internal/dev/kit/testkit"
)

func TestOutboundOnItsOwnBroker(t *testing.T) {
	t.Parallel()
	broker := ownBroker(t, testkit.BrokerOptions{Config: []string{"max_message_size = 300000"}})
	t.Run("refusals", func(t *testing.T) { outboundRefusals(t, broker) })
	t.Run("direct reply", func(t *testing.T) { outboundDirectReplyPermission(t, broker) })
	t.Run("stuck queue", func(t *testing.T) { outboundStuckQueue(t, broker) })
	t.Run("routes change", func(t *testing.T) { outboundRoutesChange(t, broker) })
	t.Run("alarm", func(t *testing.T) { outboundAlarm(t, broker) })
	t.Run("chain", func(t *testing.T) { outboundChain(t, broker) })
}

// Catches: a refusal that is blamed on a neighbour, and a permission that publishing or check needs without saying so.
func outboundRefusals(t *testing.T, broker *testkit.Broker) {
	s := newStandOn(t, broker, shared.Redis, nil)
	s.ctl("add_user", "shop", "secret")
	s.ctl("set_permissions", "shop", "^$", s.Queue, "^$")
	s.Must(s.Client.DeclareExchange(s.Queue, "topic"))
	s.ctl("set_topic_permissions", "shop", s.Queue, "^(bound|stuck)", "^$")
	login := env{"RABBITMQ_URL": "amqp://shop:secret@" + broker.Addr + "/"}
	p := s.startSender(publishOnly, login)
	s.sameAnswer(p.post("amq.default/"+s.Queue, "", http.Header{"Idempotency-Key": {"a"}}), "403 access-refused no")
	s.sameAnswer(p.send("bound", "a", strings.Repeat("x", 8*mib)), "413 too-large no")
	other := s.startSender(publishOnly, login)
	stuck := s.stuckQueue(p, other)
	s.Must(s.Client.Bind(s.Dead, "stuck", s.Queue))
	for p, c := range map[sender]struct{ key, body, want string }{
		p:     {"forbidden", "", "403 access-refused no"},
		other: {"bound", strings.Repeat("x", 300001), "413 too-large no"},
	} {
		neighbour := p.sendLater("stuck", "neighbour", "{}")
		s.Take(s.Dead, 1)
		s.sameAnswer(p.send(c.key, "shared", c.body), c.want)
		s.sameAnswer(<-neighbour, noConfirm)
		s.sameAnswer(p.send(c.key, "alone", c.body), c.want)
		p.expect("bound", "next", wasRouted)
	}
	s.resume(stuck)
	login["PUBLISH_TO"] = s.Queue + "/bound.*"
	p.wants(login, 0, "the user may write", "check")
	login["PUBLISH_TO"] = s.Queue + "/#"
	if strings.HasPrefix(s.ctl("version"), "3.") { // RabbitMQ 4 checks the expiration first
		p.wants(login, 0, "a topic permission refuses some of these keys", "check")
	}
	login["PUBLISH_TO"] = "amq.topic/#"
	p.wants(login, 1, `'^amq\.topic$'`, "check")
}

// Catches: a look for the requester that needs more than the permission to write.
func outboundDirectReplyPermission(t *testing.T, broker *testkit.Broker) {
	s := newStandOn(t, broker, shared.Redis, nil)
	s.ctl("add_user", "replier", "secret")
	s.ctl("set_permissions", "replier", "^$", `^amq\.default$`, "^$")
	s.start()
	p := s.startSender(publishOnly, mayReply, env{"RABBITMQ_URL": "amqp://replier:secret@" + broker.Addr + "/"})
	s.sameAnswer(p.reply(s.sendRequest("a", directReplyTo).address, "b"), wasRouted)
}

// stuckQueue binds a queue that does not confirm to the key "stuck". The senders use it first: the broker stops a whole channel
// until a quorum queue has answered that channel's first message.
func (s *stand) stuckQueue(senders ...sender) string {
	s.Helper()
	queue := s.Queue + ".stuck"
	s.Must(s.Client.DeclareQuorum(queue, nil))
	s.Must(s.Client.Bind(queue, "stuck", s.Queue))
	for _, p := range senders {
		s.Until("the queue confirms", func() (bool, error) { return p.send("stuck", "early", "") == wasRouted, nil })
	}
	s.suspend(queue)
	return queue
}

// Catches: a channel that is kept although the broker has stopped it for a queue that does not answer its first message.
func outboundStuckQueue(t *testing.T, broker *testkit.Broker) {
	s := newStandOn(t, broker, shared.Redis, nil)
	p := s.startSender(publishOnly, defaultPublishTimeout)
	defer s.resume(s.stuckQueue())
	s.Until("a message is sent", func() (bool, error) { return p.send("stuck", "first on its channel", "{}") == noConfirm, nil })
	p.repeatUntilRouted("on a new channel")
}

// Catches: "published": "no" for a message that a queue has, because a later one found the binding or the exchange gone.
func outboundRoutesChange(t *testing.T, broker *testkit.Broker) {
	s := newStandOn(t, broker, shared.Redis, nil)
	p, other := s.startSender(publishOnly), s.startSender(publishOnly)
	stuck := s.stuckQueue(p, other)
	s.Must(s.Client.Bind(s.Dead, "stuck", s.Queue))
	first, neighbour := p.sendLater("stuck", "a", "{}"), other.sendLater("stuck", "b", "{}")
	s.Take(s.Dead, 2)
	s.Must(s.Client.Unbind(s.Dead, "stuck", s.Queue))
	s.Must(s.Client.Unbind(stuck, "stuck", s.Queue))
	p.expect("stuck", "a", copyUnrouted)
	p.expect("stuck?unrouted=ok", "a", "200 false")
	p.expect("stuck", "c", wasUnrouted)
	s.Must(s.Client.DeleteExchange(s.Queue))
	other.expect("bound", "d", "404 no-exchange no")
	s.sameAnswer(<-neighbour, noConfirm)
	s.resume(stuck)
	s.sameAnswer(<-first, copyUnrouted)
}

// Catches: requests that hang in an alarm, a 503 for a message that arrives, and a 504 whose message is dropped.
func outboundAlarm(t *testing.T, broker *testkit.Broker) {
	s := newStandOn(t, broker, shared.Redis, nil)
	leaving := s.startSender(publishOnly)
	s.withoutRaceDetector()
	p := s.startSender(publishOnly)
	p.expect("bound", "before", wasRouted)
	s.ctl("set_disk_free_limit", "1000000GB")
	s.UntilEvery(fixture.SlowPoll, "disk alarm", func() (bool, error) {
		return strings.Contains(s.ctl("eval", "rabbit_alarm:get_alarms()."), "disk"), nil
	})
	unknown := 0
	for range 4 {
		unknown += p.flood(256<<10, wasBlocked, noRoom) // on a slow machine, uploads wait for memory until their time is up
	}
	leaving.expect("loose", "a", noConfirm)
	leaving.expect("loose", "b", wasBlocked)
	leaving.Terminate()
	p.shows("/status", `"state": "blocked"`, "disk")
	p.shows("/", "the broker blocks publishers")
	p.shows("/readyz")
	p.wants(env{"RABBITMQ_URL": broker.URL, "PUBLISH_TO": s.Queue + "/#"}, 1, "blocks publishers", "check")
	s.ctl("set_disk_free_limit", "10MB")
	p.shows("/status", `"state": "connected"`)
	p.expect("bound", "after", wasRouted)
	if ready, _, err := s.Client.Depth(s.Queue); ready != unknown+2 || unknown == 0 {
		t.Errorf("the queue has %d messages (%v), want %d + 2", ready, err, unknown)
	}
}
