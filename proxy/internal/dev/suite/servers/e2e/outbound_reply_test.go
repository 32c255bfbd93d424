//go:build e2e

package e2e

import (
	"net/http"
	"net/url"
	"strings"
	"sync"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/internal/dev/kit/must"
)

const directReplyTo = "amq.rabbitmq.reply-to"

// requester waits for replies.
type requester struct {
	address string // as the service receives it
	replies <-chan amqp.Delivery
	leave   func()
}

// sendRequest sends a request through the stand's queue. Without replyTo, the broker names a queue for the replies.
func (s *stand) sendRequest(id, replyTo string) requester {
	s.Helper()
	ch, leave := s.channel()
	if replyTo == "" {
		queue, err := ch.QueueDeclare("", false, true, true, false, nil)
		s.Must(err)
		replyTo = queue.Name
	}
	replies, err := ch.Consume(replyTo, "", true, false, false, false, nil)
	s.Must(err)
	s.Must(ch.Publish("", s.Queue, false, false, amqp.Publishing{MessageId: id, ReplyTo: replyTo}))
	s.Answered(id)
	return requester{s.Posts(id, 1)[0].Header.Get("RabbitMQ-Reply-To"), replies, leave}
}

func (p sender) reply(address, id string) string {
	return p.post("amq.default/"+address, "{}", http.Header{"Idempotency-Key": {id}, "RabbitMQ-Correlation-Id": {id}})
}

func (s *stand) awaitReply(r requester) string {
	s.Helper()
	select {
	case d := <-r.replies:
		return d.CorrelationId
	case <-s.Ctx.Done():
		s.Fatal("no reply")
		return ""
	}
}

var mayReply = env{"PUBLISH_TO": "amq.default/amq.*"}

func TestOutboundRepliesSayWhetherTheRequesterIsThere(t *testing.T) {
	t.Parallel()
	s := newStand(t, nil)
	p := s.startSender(mayReply)
	for id, replyTo := range map[string]string{"queue": "", "direct": directReplyTo} {
		r := s.sendRequest(id, replyTo)
		for _, address := range []string{r.address, url.PathEscape(r.address)} {
			s.sameAnswer(p.reply(address, id), wasRouted)
			must.Equal(t, "the reply", id, s.awaitReply(r))
		}
		s.sameAnswer(p.reply(r.address+"%0A", id), wasUnrouted)
		r.leave()
		s.Until("the requester is gone", func() (bool, error) { return p.reply(r.address, id) == wasUnrouted, nil })
		s.sameAnswer(p.reply(r.address+"?unrouted=ok", id), "200 false")
	}
	s.sameAnswer(p.reply(s.Dead, "a"), "403 not-allowed no")
	checked := p.command(env{"RABBITMQ_URL": s.Broker.URL, "QUEUES": "", "PUBLISH_TO": "amq.default/amq.*"}, "check")
	must.Contain(t, checked.out, "the user may write")
}

// RabbitMQ 3.10 closes the connection on which it reads such an address.
func TestOutboundMalformedReplyAddressHurtsNoOther(t *testing.T) {
	t.Parallel()
	s := newStand(t, nil)
	p := s.startSender(env{"PUBLISH_TO": "amq.default/amq.*,amq.default/" + s.Dead})
	r := s.sendRequest("request", directReplyTo)
	var malformed sync.WaitGroup
	for _, rest := range []string{"", "a", "a.b", "AAAA.b", "a/b.c", "g1h2AA==.b", strings.Repeat("x", 200) + ".y"} {
		malformed.Go(func() { s.sameAnswer(p.reply(directReplyTo+"."+rest, "a"), wasUnrouted) })
	}
	counts := sendAtOnce(30, func(id string) string { return p.reply(r.address, id) + ", " + p.reply(s.Dead, id) })
	malformed.Wait()
	must.Equal(t, "the other answers", map[string]int{wasRouted + ", " + wasRouted: 30}, counts)
	for range 30 {
		s.awaitReply(r)
	}
	p.Terminate()
	must.Omit(t, p.Logs.Text(), `"waiting"`) // a lost connection
}

func TestOutboundExpirations(t *testing.T) {
	t.Parallel()
	s := newStand(t, nil)
	p := s.startSender(publishOnly)
	send := func(expiration string) string {
		return p.post(s.Queue+"/bound", "", http.Header{"Idempotency-Key": {"a"}, "RabbitMQ-Expiration": {expiration}})
	}
	s.sameAnswer(send("315360000001"), "400 invalid no")
	s.sameAnswer(send("-1"), "400 invalid no")
	if answer := send("315360000000"); answer != wasRouted {
		t.Fatalf("the longest expiration got %s", answer)
	}
	must.Equal(t, "the expiration", "315360000000", s.Take(s.Queue, 1)[0].Expiration)
}
