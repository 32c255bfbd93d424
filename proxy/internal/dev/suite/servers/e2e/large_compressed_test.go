//go:build e2e

package e2e

import (
	"crypto/sha256"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/internal/dev/kit/fixture"
	"rabbitonce/proxy/internal/dev/kit/testkit"
)

// noise is a body that cannot be compressed.
func noise(id string, size int) []byte {
	body := make([]byte, size)
	_, _ = rand.NewChaCha8(sha256.Sum256([]byte(id))).Read(body)
	return body
}

func (s *stand) publishNoise(size int, ids ...string) {
	s.Helper()
	for _, id := range ids {
		m := fixture.Message(id)
		m.Body = noise(id, size)
		s.Must(s.Client.PublishTo(s.Ctx, s.Queue, m))
	}
}

// shovel publishes a dead letter unchanged.
func (s *stand) shovel(l amqp.Delivery, to string) {
	s.Helper()
	s.Must(s.Client.PublishTo(s.Ctx, to, amqp.Publishing{
		MessageId: l.MessageId, Headers: l.Headers, ContentType: l.ContentType, ContentEncoding: l.ContentEncoding, Body: l.Body,
	}))
}

// Catches: a compressed body that reaches the service; one that a redrive loses, or that keeps it from the dead letters behind it.
func compressedDeadLetter(t *testing.T, broker *testkit.Broker) {
	firstOfBad := func(r testkit.Received) bool { return r.Key == "bad" && r.Number == 1 }
	s := newStandOn(t, broker, shared.Redis, fixture.When(firstOfBad, testkit.Action{Status: http.StatusBadRequest}))
	s.publishLarge(s.Queue, mib/2, "bad")
	s.largestMessage(mib / 4)
	s.start()
	first := s.DeadLetters(1)[0]
	s.story(first, map[string]any{"uncompressed-size": int64(mib / 2), "status": int64(400)})
	s.shovel(first, s.Queue)
	again := s.DeadLetters(1)[0]
	s.story(again, map[string]any{"dead-id": first.Headers["x-rabbitonce-dead-id"]})
	s.shovel(again, s.Dead)
	s.publishLetters("behind")
	if got := s.redriveWith(nil, s.Queue); got.code != 1 || !strings.Contains(got.notes, "raise max_message_size") {
		t.Errorf("a redrive above the limit ended with %+v", got)
	}
	s.Answered("behind")
	s.largestMessage(128 * mib)
	s.putBack(1)
	s.Answered("bad")
	if posts := s.Posts("bad", 2); posts[0].BodySHA256 != posts[1].BodySHA256 || posts[1].Header.Get("Content-Encoding") != "" {
		t.Errorf("the redriven message has %d bytes and the headers %v", posts[1].BodyLength, posts[1].Header)
	}
}
