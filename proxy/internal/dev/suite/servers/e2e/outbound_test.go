//go:build e2e

package e2e

import (
	"net/http"
	"strings"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/internal/dev/kit/must"
)

func TestOutboundAnswers(t *testing.T) {
	t.Parallel()
	s := newStand(t, nil)
	p := s.startSender(publishOnly, env{"PUBLISH_TOKEN": "confidential-0123456789"})
	s.Must(s.Client.DeclareClassic(s.Queue+".full", amqp.Table{"x-max-length": 0, "x-overflow": "reject-publish"}))
	s.Must(s.Client.Bind(s.Queue+".full", "bound.full", s.Queue))
	s.Must(s.Client.Bind(s.Queue, "", s.Queue))
	s.Must(s.Client.Bind(s.Queue, "a/b", s.Queue))
	bound := s.Queue + "/bound"
	for _, c := range []struct{ path, name, value, want string }{
		{path: bound, want: wasRouted},
		{path: s.Queue + "/", want: wasRouted},
		{path: s.Queue + "/a%2Fb", want: wasRouted},
		{path: "amq.default/" + s.Queue, want: wasRouted},
		{bound, "Idempotency-Key", "%FF%00", wasRouted},
		{bound, "RabbitMQ-Header-Large", strings.Repeat("x", 127<<10), wasRouted},
		{bound, "RabbitMQ-Header-Large", strings.Repeat("x", 128<<10), "400 invalid no"},
		{bound, "RabbitMQ-Type", strings.Repeat("x", 256), "400 invalid no"},
		{bound, "Idempotency-Key", "", "400 missing-key no"},
		{bound, "Authorization", "Bearer confidential", "401 token no"},
		{bound, "Origin", "null", "403 web-page no"},
		{path: "amq.default/" + s.Dead, want: "403 not-allowed no"},
		{path: "absent/key", want: "404 no-exchange no"},
		{path: s.Queue + "/loose", want: wasUnrouted},
		{path: s.Queue + "/loose?unrouted=ok", want: "200 false"},
		{s.Queue + "/loose", "RabbitMQ-Header-X-Delay", "5000", "422 unrouted-delayed unknown"},
		{s.Queue + "/loose?unrouted=ok", "RabbitMQ-Headers", `{"x-delay":5000}`, "200 false"},
		{bound, "RabbitMQ-Header-X-Delay", "5000", wasRouted},
		{path: bound + ".full", want: "503 nacked unknown"},
	} {
		header := http.Header{"Idempotency-Key": {"a"}, "Authorization": {"Bearer confidential-0123456789"}}
		if c.name != "" {
			header.Set(c.name, c.value)
		}
		s.sameAnswer(p.post(c.path, "confidential", header), c.want)
	}
	arrived := s.Take(s.Queue, 8) // the nacked one too
	if m := arrived[0]; m.MessageId != "a" || m.DeliveryMode != amqp.Persistent || string(m.Body) != "confidential" {
		t.Errorf("the queue got %+v", m)
	}
	s.Must(s.Client.WaitEmpty(s.Ctx, s.Queue))
	for outcome, n := range map[string]float64{"confirmed": 6, "refused": 3, "unrouted": 2, "unknown": 3, "unsent": 0} {
		p.hasMetrics(map[string]float64{`rabbitonce_publishes_total{exchange="{queue}",outcome="` + outcome + `"}`: n})
	}
	p.hasMetrics(map[string]float64{"rabbitonce_publish_seconds_count": 19, "rabbitonce_publishes_under_way": 0, "rabbitonce_publishing_up": 1})
	p.Terminate()
	must.Omit(t, p.Logs.Text(), "confidential", `"waiting"`) // a body, a token or a lost connection
}

// Catches: a return that marks the wrong message or comes too late; a missing exchange that leaves neighbours unknown.
func TestOutboundAnswersBelongToTheirRequests(t *testing.T) {
	t.Parallel()
	s := newStand(t, nil)
	p := s.startSender(publishOnly)
	sendAtOnce(300, func(id string) string {
		s.sameAnswer(p.post("absent/key", "", http.Header{"Idempotency-Key": {id}}), "404 no-exchange no")
		p.expect("loose", id, wasUnrouted)
		p.expect("bound", id, wasRouted)
		if got := p.send("loose", "same", "{}"); got != copyUnrouted { // unless the copies happened not to overlap
			s.sameAnswer(got, wasUnrouted)
		}
		p.expect("bound", "same", wasRouted)
		return ""
	})
	s.WantReady(s.Queue, 600)
}

// Catches: text whose encoding grows with each hop, and headers of a delivery that cannot be passed on.
func TestOutboundPassesADeliveryOn(t *testing.T) {
	t.Parallel()
	s := newStand(t, nil)
	p := s.startSender()
	sent := http.Header{
		"Content-Type": {"text/plain; a=5%"}, "Content-Encoding": {"gzip"}, "RabbitMQ-Type": {"100%25 %C3%A4"}, "RabbitMQ-App-Id": {"shop"},
		"RabbitMQ-Correlation-Id": {"c"}, "RabbitMQ-Reply-To": {"r"}, "RabbitMQ-Priority": {"3"}, "RabbitMQ-Timestamp": {"2026-01-02T03:04:05Z"},
		"RabbitMQ-Header-Tenant": {"a%0Ab"}, "RabbitMQ-Headers": {`{"My_List":[9007199254740993,1.5,true,null,{"a":"%25"}]}`}, "baggage": {"a=b%20c"},
	}
	header := sent.Clone()
	for _, id := range []string{"5%25", "5%25/paid"} {
		header.Set("Idempotency-Key", id)
		s.sameAnswer(p.post(s.Queue+"/bound", "text", header), wasRouted)
		s.Answered(id)
		header = s.Posts(id, 1)[0].Header.Clone()
		for name, want := range sent {
			if got := header.Get(name); got != want[0] {
				t.Errorf("%s of %s is %q, want %q", name, id, got, want[0])
			}
		}
	}
}

func TestOutboundCommandsWithoutQueues(t *testing.T) {
	t.Parallel()
	s := newStand(t, nil)
	p := s.startSender(publishOnly)
	settings := env{"RABBITMQ_URL": s.Broker.URL, "PUBLISH_TO": s.Queue + "/bound.#,amq.default/" + s.Queue}
	for line, words := range map[string]string{
		"check": "the user may write", "wait": "ready", "healthcheck": "", "config --set": "PUBLISH_TO", "log-level": "debug",
		"drain": "publishing continues", "drain --undo --json": "[]",
	} {
		p.wants(settings, 0, words, strings.Fields(line)...)
	}
	for _, line := range []string{"pause q", "resume q", "inspect q", "inspect q id", "forget q id", "redrive q"} {
		if got := p.command(settings, strings.Fields(line)...); got.code == 0 || !strings.Contains(got.notes, "not in QUEUES (not set)") {
			t.Errorf("%s: %+v", line, got)
		}
	}
	p.wants(settings, 1, "does not consume", "advise", "q")
	settings["PUBLISH_TO"] = "amq.default/absent"
	p.wants(settings, 0, "the queue does not exist", "check")
	settings["PUBLISH_TO"] = "absent/#"
	p.wants(settings, 1, "the exchange does not exist", "check")
	s.WantReady(s.Queue, 0) // check has routed nothing
	p.shows("/status", `"state": "publishing"`, `"state": "connected"`, `"queues": []`)
	p.shows("/", "The service can publish", "connected for")
	must.Omit(t, p.Logs.Text(), "WARN")
}
