package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/testkit"
)

// order is the ID of the one order of a cell.
const order = "order-1"

// searchPath is the service's search.
const searchPath = "/search"

// cell is one contender that meets one trouble.
type cell struct {
	contender contender
	servers   *servers
	client    *testkit.Client
	queue     string
	database  int // of Redis

	broker, store, way *testkit.FaultProxy // between the consumer and the others
	service            *testkit.Service
	replicas           []*testkit.Replica // the running ones, and those that were killed
	ownRedis           *testkit.Redis     // nil unless the trouble has started one

	mu    sync.Mutex
	first *testkit.Action // what the service does with the first request; nil is to work
	done  bool            // the inbox has the key
	body  string          // of the latest request
}

// open makes all that a cell needs, and starts the consumer.
func (c *cell) open(ctx context.Context) error {
	client, err := testkit.Dial(c.servers.Broker.URL)
	if err != nil {
		return err
	}
	c.client = client
	if err := c.servers.empty(ctx, c.database); err != nil {
		return err
	}
	var brokerErr, storeErr, serviceErr, wayErr error
	c.broker, brokerErr = testkit.NewFaultProxy(c.servers.Broker.Addr, testkit.AMQP)
	c.store, storeErr = testkit.NewFaultProxy(c.servers.Redis.Addr, testkit.RESP)
	c.service, serviceErr = testkit.StartService(c.serve)
	if err := errors.Join(brokerErr, storeErr, serviceErr); err != nil {
		return err
	}
	c.service.KeepBodies()
	c.service.Other(c.lookup)
	c.way, wayErr = testkit.NewFaultProxy(c.service.Addr, testkit.Raw)
	if err := errors.Join(wayErr, c.client.DeclareClassic(c.queue, nil), c.client.DeclareClassic(c.dead(), nil)); err != nil {
		return err
	}
	return c.start(ctx)
}

func (c *cell) dead() string { return c.queue + ".dead" }

// serve is the service: it does the work of each request; with an inbox, that of each key once.
func (c *cell) serve(r testkit.Received) testkit.Action {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.body = string(r.Body)
	action := testkit.Action{Works: true}
	if c.first != nil {
		action, c.first = *c.first, nil
	}
	if c.contender.inbox && action.Works {
		action.Works = !c.done
		c.done = true
	}
	if c.contender.unknown == "table" && action.Works {
		err := testkit.ExecSQL(context.Background(), c.servers.inbox.OwnerURL(), testkit.InsertKey(r.Key, r.Queue))
		action.Works = err == nil // the unique index refuses a known key
	}
	return action
}

// lookup answers whether the work was done.
func (c *cell) lookup(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path == searchPath {
		_, _ = fmt.Fprint(w, c.search(r.URL.Query().Get("q"))) // fails only if the caller has gone
		return
	}

	if strings.HasPrefix(r.URL.Path, "/done/") && (r.URL.Path != "/done/"+order || c.executions() == 0) {
		w.WriteHeader(http.StatusNotFound)
	}
}

// search returns the order as the service has stored it, if its work is done and it contains text.
func (c *cell) search(text string) string {
	isStored := c.executions() > 0

	c.mu.Lock()
	defer c.mu.Unlock()

	if isStored && strings.Contains(c.body, text) {
		return c.body
	}
	return "no results"
}

// executions returns how often the work of the order was done.
func (c *cell) executions() int {
	n := 0
	for _, e := range c.service.Journal.ByKey(order) {
		if !e.Worked.IsZero() {
			n++
		}
	}
	return n
}

// start runs the consumer, or one more, and returns when the queue has it.
func (c *cell) start(ctx context.Context) error {
	_, before, err := c.client.Depth(c.queue)
	if err != nil {
		return err
	}
	serviceURL := "http://" + c.way.Addr
	env := map[string]string{
		"RABBITMQ_URL": c.servers.Broker.URLVia(c.broker.Addr), "QUEUES": c.queue, "FORWARD_URL": serviceURL + "/orders",
		"REDIS_URL": fmt.Sprintf("redis://%s/%d", c.store.Addr, c.database),
	}
	maps.Copy(env, c.contender.environment(serviceURL, c.queue, c.servers.inbox.ReaderURL(c.servers.inbox.Addr)))
	program, args := c.servers.Binary.Path, []string(nil)
	if c.contender.work != nil {
		if program, err = os.Executable(); err != nil {
			return err
		}
		args = []string{consumeCommand, c.contender.name}
	}
	replica, err := testkit.StartReplica(program, env, args...)
	if err != nil {
		return err
	}
	c.replicas = append(c.replicas, replica)
	return until(ctx, "the consumer is there", func() (bool, error) {
		_, consumers, err := c.client.Depth(c.queue)
		return consumers > before, err
	})
}

// publish sends the order, so many times.
func (c *cell) publish(ctx context.Context, times int) error {
	message := amqp.Publishing{MessageId: order, DeliveryMode: amqp.Persistent, Body: []byte(`{"orderId":1}`)}
	return c.client.PublishTo(ctx, c.queue, slices.Repeat([]amqp.Publishing{message}, times)...)
}

// kill ends the consumer with SIGKILL.
func (c *cell) kill() error { return c.replicas[len(c.replicas)-1].Kill() }

// settled returns once the queue has been empty for a while.
func (c *cell) settled(ctx context.Context) error {
	from := time.Now()
	return until(ctx, "the queue is empty", func() (bool, error) {
		return c.servers.counts.emptySince(c.queue, from), nil
	})
}

// result says what became of the order.
func (c *cell) result() (string, error) {
	letters, err := c.client.Drain(c.dead())
	if err != nil {
		return "", err
	}
	executions := c.executions()
	switch {
	case executions > 1:
		return twice, nil
	case len(letters) > 0:
		return byHand, nil
	case executions == 0:
		return lost, nil
	}
	return once, nil
}

func (c *cell) close() error {
	var err error
	for _, r := range c.replicas {
		err = errors.Join(err, r.Close())
	}
	for _, p := range []*testkit.FaultProxy{c.broker, c.store, c.way} {
		if p != nil {
			err = errors.Join(err, p.Close())
		}
	}
	if c.ownRedis != nil {
		err = errors.Join(err, c.ownRedis.Close())
	}
	if c.service != nil {
		err = errors.Join(err, c.service.Close())
	}
	if c.client != nil {
		err = errors.Join(err, c.client.Close())
	}
	return err
}

// until polls until the condition holds.
func until(ctx context.Context, what string, holds func() (bool, error)) error {
	if err := testkit.Poll(ctx, 50*time.Millisecond, holds); err != nil {
		return fmt.Errorf("wait until %s: %w", what, err)
	}
	return nil
}
