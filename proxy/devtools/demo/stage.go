package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/dedup/id"
	"rabbitonce/proxy/test/kit/testkit"
)

// stage is the demo's setup: three sides behind one fanout exchange.
type stage struct {
	options
	printer *printer
	servers *testkit.Servers

	name       string // unique prefix of everything that the demo creates in RabbitMQ and Redis
	exchange   string
	operator   *testkit.Client     // straight to the broker
	publisher  *publisher          // through a link of its own
	link       *testkit.FaultProxy // between the broker and the consumers
	plain      *side
	rabbitonce *side // with the shop's search
	byDefault  *side // rabbitonce with its required settings; only its result is shown

	orders   int      // created so far
	declared []string // queues to delete at the end
	closers  []func() error
}

// build makes everything and starts the consumers. On an error too the stage has to be closed.
func (s *stage) build() error {
	s.name = "rabbitonce-demo-" + strings.ToLower(rand.Text()[:10])
	s.exchange = s.name + ".orders"
	s.plain = &side{name: "the plain consumer", queue: s.name + ".plain"}
	s.rabbitonce = &side{name: "rabbitonce", queue: s.name + ".rabbitonce", dead: s.name + ".rabbitonce.dead"}
	s.byDefault = &side{name: "rabbitonce by default", queue: s.name + ".default", dead: s.name + ".default.dead"}
	steps := []func() error{s.connect, s.declare, s.openShops, s.equip, func() error { return s.each((*side).start) }}
	for _, step := range steps {
		if err := step(); err != nil {
			return fmt.Errorf("prepare: %w", err)
		}
	}
	return nil
}

func (s *stage) sides() []*side { return []*side{s.plain, s.rabbitonce, s.byDefault} }

// sidecars returns the sides that run rabbitonce.
func (s *stage) sidecars() []*side { return []*side{s.rabbitonce, s.byDefault} }

// each does something on every side, also after an error.
func (s *stage) each(do func(*side) error) error {
	var err error
	for _, side := range s.sides() {
		err = errors.Join(err, do(side))
	}
	return err
}

// connect opens the proxies and the connections of publisher and operator.
func (s *stage) connect() error {
	var err error
	if s.operator, err = testkit.Dial(s.servers.BrokerURL); err != nil {
		return err
	}
	s.closing(s.operator.Close)
	address, err := brokerAddress(s.servers.BrokerURL)
	if err != nil {
		return err
	}
	if s.link, err = testkit.NewFaultProxy(address, testkit.Raw); err != nil {
		return err
	}
	s.closing(s.link.Close)
	slow, err := testkit.NewFaultProxy(address, testkit.Raw)
	if err != nil {
		return err
	}
	s.closing(slow.Close)
	url, err := via(s.servers.BrokerURL, slow.Addr)
	if err != nil {
		return err
	}
	if s.publisher, err = openPublisher(url, slow, s.exchange); err != nil {
		return err
	}
	s.closing(s.publisher.close)
	return nil
}

// leftoverLife is after how long everything on given servers goes by itself, should the demo be killed.
const leftoverLife = 15 * time.Minute

// declare makes the fan-out. The exchange goes by itself with its last queue.
func (s *stage) declare() error {
	if err := s.publisher.channel.ExchangeDeclare(s.exchange, "fanout", true, true, false, false, nil); err != nil {
		return fmt.Errorf("declare exchange: %w", err)
	}
	s.closing(s.forget)
	s.closing(s.deleteQueues)
	return s.each(s.declareQueues)
}

func (s *stage) declareQueues(side *side) error {
	queues := []string{side.queue}
	if side.dead != "" {
		queues = append(queues, side.dead)
	}

	for _, queue := range queues {
		if err := s.operator.DeclareQuorum(queue, amqp.Table{amqp.QueueTTLArg: leftoverLife.Milliseconds()}); err != nil {
			return err
		}
		s.declared = append(s.declared, queue)
	}
	return s.operator.Bind(side.queue, "", s.exchange)
}

func (s *stage) deleteQueues() error {
	var err error
	for _, queue := range s.declared {
		err = errors.Join(err, s.operator.Delete(queue))
	}
	return err
}

func (s *stage) openShops() error {
	for _, side := range s.sides() {
		var err error
		if side.shop, err = openShop(); err != nil {
			return err
		}
		s.closing(side.close)
	}
	return nil
}

// equip configures the consumers.
func (s *stage) equip() error {
	url, err := via(s.servers.BrokerURL, s.link.Addr)
	if err != nil {
		return err
	}
	self, err := os.Executable()
	if err != nil {
		return fmt.Errorf("find this program: %w", err)
	}
	s.plain.binary, s.plain.args = self, []string{consumeCommand}
	s.plain.env = plainConfig{brokerURL: url, queue: s.plain.queue, serviceURL: s.plain.shop.URL + "/orders"}.environment()

	for _, side := range s.sidecars() {
		side.binary = s.servers.Binary.Path
		side.env = s.sidecarSettings(side, url)
	}
	for _, setting := range policy(s.rabbitonce.shop.URL) {
		name, value, _ := strings.Cut(setting, "=")
		s.rabbitonce.env[name] = value
	}

	return nil
}

// sidecarSettings returns the four required settings, and others that decide no order's outcome.
func (s *stage) sidecarSettings(side *side, brokerURL string) map[string]string {
	return map[string]string{
		"RABBITMQ_URL": brokerURL,
		"REDIS_URL":    s.servers.RedisURL,
		"QUEUES":       side.queue,
		"FORWARD_URL":  side.shop.URL + "/orders",

		// Of a given broker, use only the given port.
		"RABBITMQ_MANAGEMENT_URL": "none",

		// Short waits make the takeover after the kill quick.
		"FORWARD_TIMEOUT": "5s",
		"DEDUP_LEASE":     "4s",
		"RETRY_BACKOFF":   "1s,5s",

		// These let the demo find and remove what it has created.
		"RETRY_HOLD":      "1m", // no wait queues
		"RETRY_MAX_AGE":   "5m",
		"DEDUP_RETENTION": leftoverLife.String(),
		"DEDUP_PREFIX":    s.name,
		"DEDUP_CONSUMER":  side.queue,

		"LOG_LEVEL": "debug", // a line for each delivery that it is done with, see settledMessage
	}
}

// forget removes the records of all orders, the lists of replicas, and the search's witnesses.
func (s *stage) forget() error {
	if s.servers.Redis != nil {
		return nil // it goes as a whole
	}

	keys := []string{id.MarkerKey(s.name, 0), id.CheckInKey(id.MarkerKey(s.name, 0), 0)}
	for _, side := range s.sidecars() {
		keys = append(keys, s.keysOf(side.queue)...)
	}

	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()

	witnesses, scanErr := findKeys(ctx, s.servers.RedisURL, id.MemoBase(s.name, s.rabbitonce.queue)+"witness:*")
	deleteErr := deleteKeys(context.WithoutCancel(ctx), s.servers.RedisURL, append(keys, witnesses...)) // also after a slow scan
	return errors.Join(scanErr, deleteErr)
}

// keysOf returns the keys of a consumer's replicas and orders.
func (s *stage) keysOf(consumer string) []string {
	memos := id.MemoBase(s.name, consumer)
	keys := []string{memos + "members", memos + "member:1", memos + "member:2"} // the story has one restart
	keys = append(keys, memos+"member:1:work", memos+"member:2:work", id.SendersKey(s.name, consumer))

	for number := range s.orders {
		messageID := id.ID{Value: newOrder(number + 1).MessageID}
		keys = append(keys, id.Key(s.name, consumer, messageID))
	}
	return keys
}

// finish ends the consumers and makes sure that their queues are empty: what is left there could still be charged,
// and the table would not be the last word.
func (s *stage) finish(ctx context.Context) error {
	for _, side := range s.sides() {
		if err := side.stop(ctx); err != nil {
			return err
		}
		left := 0
		err := awaitGone(ctx, func() (bool, error) {
			ready, consumers, err := s.operator.Depth(side.queue)
			left = ready
			return consumers == 0, err
		})
		if err != nil {
			return err
		}
		if left > 0 {
			return fmt.Errorf("finish: %s left %d messages in its queue", side.name, left)
		}
	}
	return s.each(func(side *side) error { return side.collect(s.operator) })
}

// closing notes what is to be closed at the end, last first.
func (s *stage) closing(do func() error) { s.closers = append(s.closers, do) }

func (s *stage) close() error {
	var err error
	for _, do := range slices.Backward(s.closers) {
		err = errors.Join(err, do())
	}
	return err
}
