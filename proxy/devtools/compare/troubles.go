package main

import (
	"context"
	"errors"
	"net"
	"net/http"
	"time"

	"rabbitonce/proxy/test/kit/testkit"
)

// trouble is a row of the table.
type trouble struct {
	name string
	meet func(*cell, context.Context) error
}

var troubles = []trouble{
	{"nothing fails", func(c *cell, ctx context.Context) error { return c.publish(ctx, 1) }},
	{"the publisher sends it twice", func(c *cell, ctx context.Context) error { return c.publish(ctx, 2) }},
	{"both copies come at the same moment, to two consumers", atOnce},
	{"the consumer is killed before its request leaves", killedBefore},
	{"the consumer is killed while the service works", killedDuring},
	{"the consumer is killed after the work, before the ack", killedBeforeTheAck},
	{"the connection to the broker breaks before the ack", brokenBeforeTheAck},
	{"the service answers 503 the first time", firstly(testkit.Action{Status: http.StatusServiceUnavailable})},
	{"the service crashes before the work", firstly(testkit.Action{Close: true})},
	{"the service crashes after the work, before its answer", firstly(testkit.Action{Works: true, Close: true})},
	{"the service does the work and answers too late", firstly(testkit.Action{Works: true, Hang: true})},
	{"Redis is away when the work ends, and a copy comes later", storeAway},
	{"Redis loses its data, and a copy comes later", storeEmptied},
	{"the service does the work, and then answers 500", firstly(testkit.Action{Works: true, Status: http.StatusInternalServerError})},
	{"the service restarts gracefully before it has accepted the request", restartedGracefully},
	{"the consumer and Redis lose power while the service works", powerCut},
}

// firstly has the service treat the first request so.
func firstly(action testkit.Action) func(*cell, context.Context) error {
	return func(c *cell, ctx context.Context) error {
		c.mu.Lock()
		c.first = &action
		c.mu.Unlock()
		return c.publish(ctx, 1)
	}
}

// atOnce has the first request take long enough for the other consumer to look at its copy meanwhile.
func atOnce(c *cell, ctx context.Context) error {
	if err := c.start(ctx); err != nil {
		return err
	}
	c.mu.Lock()
	c.first = &testkit.Action{Delay: time.Second, Works: true}
	c.mu.Unlock()
	return c.publish(ctx, 2)
}

func killedBefore(c *cell, ctx context.Context) error {
	return c.killedAt(ctx, c.way.Barrier(testkit.ToServer, testkit.Contains("Idempotency-Key")))
}

func killedDuring(c *cell, ctx context.Context) error {
	return c.killedAt(ctx, c.way.Barrier(testkit.ToClient, testkit.Contains("HTTP/1.")))
}

func killedBeforeTheAck(c *cell, ctx context.Context) error {
	return c.killedAt(ctx, c.broker.Barrier(testkit.ToServer, testkit.BasicAck()))
}

// killedAt kills the consumer while a message of its is held, which then never arrives, and starts it again.
func (c *cell) killedAt(ctx context.Context, held *testkit.Barrier) error {
	defer held.Drop()
	if err := errors.Join(c.publish(ctx, 1), held.Wait(ctx), c.kill()); err != nil {
		return err
	}
	held.Drop()
	return c.startAgain(ctx)
}

// startAgain waits until the broker has noticed the end of the old consumer.
func (c *cell) startAgain(ctx context.Context) error {
	err := until(ctx, "the old consumer is gone", func() (bool, error) {
		_, consumers, err := c.client.Depth(c.queue)
		return consumers == 0, err
	})
	return errors.Join(err, c.start(ctx))
}

func brokenBeforeTheAck(c *cell, ctx context.Context) error {
	held := c.broker.Barrier(testkit.ToServer, testkit.BasicAck())
	defer held.Drop()
	return errors.Join(c.publish(ctx, 1), held.Wait(ctx))
}

// restartedGracefully does what a stopping server does: it accepts nothing for a while, and then closes its listener, which
// resets the connections that wait there.
func restartedGracefully(c *cell, ctx context.Context) error {
	const stopping = timeout / 4

	c.way.Refuse()
	c.way.Cut()
	listener, err := net.Listen("tcp", c.way.Addr)
	if err != nil {
		return err
	}

	err = c.publish(ctx, 1)
	testkit.Sleep(ctx, stopping)
	return errors.Join(err, listener.Close(), c.way.Reopen())
}

// storeAway keeps Redis away until the consumer is done with the first copy, and gives it time to notice that Redis is back.
func storeAway(c *cell, ctx context.Context) error {
	answer := c.way.Barrier(testkit.ToClient, testkit.Contains("HTTP/1."))
	defer answer.Release()
	if err := errors.Join(c.publish(ctx, 1), answer.Wait(ctx)); err != nil {
		return err
	}
	c.store.Refuse()
	c.store.Cut()
	answer.Release()
	if err := errors.Join(c.settled(ctx), c.store.Reopen()); err != nil {
		return err
	}
	testkit.Sleep(ctx, 5*time.Second)
	return c.publish(ctx, 1)
}

func storeEmptied(c *cell, ctx context.Context) error {
	if err := errors.Join(c.publish(ctx, 1), c.settled(ctx), c.servers.empty(ctx, c.database)); err != nil {
		return err
	}
	return c.publish(ctx, 1)
}
