package claims

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/broker/publish"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

const (
	sharedIDWarning = "different messages share an ID"
	conflictWarning = "a message has the ID of a different message"
	idFromOrder     = "DEDUP_ID_FROM=json:/orderId"
	idFromEvent     = "DEDUP_ID_FROM=routing-key+json:/orderId"
)

// topicShop is a queue on the topic exchange shop, with a service that keeps books.
type topicShop struct {
	*world.World
	t *testing.T

	mu       sync.Mutex
	hasInbox bool
	keys     map[string]bool
	books    []string // "ROUTING-KEY ORDER" for each piece of work
}

// runTopicShop runs a test with a service that has an inbox. The queue's dead-letter exchange is a team's retry loop, which
// brings a message back after a second, with the key "retry".
func runTopicShop(t *testing.T, name string, settings []string, test func(*topicShop)) {
	t.Helper()
	options := world.Options{Environ: settings, Arguments: amqp.Table{"x-dead-letter-exchange": "delay"}}

	world.RunCase(t, name, options, func(t *testing.T, w *world.World) {
		w.Broker.DeclareExchange("shop", "topic")
		w.Broker.Bind("shop", "#", world.Queue)

		w.Broker.DeclareExchange("delay", "fanout")
		w.Declare("delay", amqp.Table{"x-message-ttl": int64(1000), "x-dead-letter-exchange": "shop", "x-dead-letter-routing-key": "retry"})
		w.Broker.Bind("delay", "", "delay")

		shop := &topicShop{World: w, t: t, hasInbox: true, keys: map[string]bool{}}
		w.Handle(shop.work)
		test(shop)
	})
}

func (s *topicShop) work(r world.Request) world.Reply {
	s.mu.Lock()
	defer s.mu.Unlock()

	if !s.hasInbox || !s.keys[r.ID] {
		var order struct{ OrderID string }
		_ = json.Unmarshal([]byte(r.Body), &order)

		s.keys[r.ID] = true
		s.books = append(s.books, r.Header.Get("RabbitMQ-Routing-Key")+" "+order.OrderID)
	}
	return world.Reply{Status: 204}
}

// answerFirst gives the first request with a routing key this reply, without doing its work.
func (s *topicShop) answerFirst(key string, reply world.Reply) {
	var first sync.Once
	s.Handle(func(r world.Request) world.Reply {
		isFirst := false
		if r.Header.Get("RabbitMQ-Routing-Key") == key {
			first.Do(func() { isFirst = true })
		}
		if isFirst {
			return reply
		}
		return s.work(r)
	})
}

// orderEvent returns a message about an order. Its body has a detail, unless that is "".
func orderEvent(order, detail string) amqp.Publishing {
	if detail != "" {
		detail = fmt.Sprintf(`,"detail":%q`, detail)
	}
	return amqp.Publishing{Body: fmt.Appendf(nil, `{"orderId":%q%s}`, order, detail)}
}

// send publishes to the exchange, and waits for a second.
func (s *topicShop) send(key string, messages ...amqp.Publishing) {
	for _, m := range messages {
		s.Broker.Send("shop", key, m)
	}
	time.Sleep(time.Second)
}

// awaitDeadLetters lets the time pass that a replica needs before its first dead letter.
func (s *topicShop) awaitDeadLetters() { time.Sleep(publish.SettlingTime + time.Second) }

// sendThroughLoop publishes a message that the team's own consumer rejects. No replica may be running.
func (s *topicShop) sendThroughLoop(key string, m amqp.Publishing) {
	channel, hangUp := story.DialAsAnotherClient(s.t, s.World)
	defer hangUp()

	s.send(key, m)
	for range 2 {
		delivery, _, err := channel.Get(world.Queue, false)
		must.Succeed(s.t, err)
		must.Succeed(s.t, delivery.Reject(false))
		time.Sleep(2 * time.Second)
	}
}

// consumeAfterEach takes each step while no replica runs, and then lets one work off the queue.
func (s *topicShop) consumeAfterEach(steps ...func(*topicShop)) {
	for i, step := range steps {
		step(s)
		r := s.Start(fmt.Sprint("replica-", i))
		time.Sleep(time.Minute)
		r.Stop()
	}
}

// moveDeadLetters puts the dead letters back as a shovel does.
func (s *topicShop) moveDeadLetters() {
	deadLetters := s.Broker.Messages(world.DeadLetterQueue)
	s.Broker.Purge(world.DeadLetterQueue)

	for _, dead := range deadLetters {
		s.PublishTo(world.Queue, dead.Publishing)
	}
	time.Sleep(time.Minute)
}

// run runs a command line with a further setting, wants it to succeed, and returns all that it has printed.
func (s *topicShop) run(setting, line string) string {
	s.t.Helper()
	got := s.StartCommand(world.Call{Args: strings.Fields(line), Environ: strings.Fields(setting)}).Wait()
	if got.Code != 0 {
		s.t.Errorf("%s: exit code %d: %s%s", line, got.Code, got.Stdout, got.Stderr)
	}

	time.Sleep(time.Minute)
	return got.Stdout + got.Stderr
}

func (s *topicShop) wantBooks(want ...string) {
	s.t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()

	s.Want("the books", slices.Sorted(slices.Values(s.books)), slices.Sorted(slices.Values(want)))
}
