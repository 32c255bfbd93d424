package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/redis/go-redis/v9"
)

// consumer is a consumer as many teams write it, and not a careless one: it acknowledges by hand and after the work, puts back what
// failed, and connects again for ever. work is how it keeps copies from being done twice.
type consumer struct {
	brokerURL, queue, serviceURL string
	store                        *redis.Client
	work                         func(*consumer, context.Context, amqp.Delivery) error
}

const (
	keep    = 48 * time.Hour         // how long an ID is remembered
	retry   = 500 * time.Millisecond // before a message goes back, and between connections
	timeout = 2 * time.Second        // of a request, rabbitonce's too
)

// errBack says that the message is to come again.
var errBack = errors.New("put back")

// plain does the work, then acknowledges.
func plain(c *consumer, ctx context.Context, d amqp.Delivery) error {
	return c.post(ctx, d)
}

// claimFirst takes the ID with SET NX before the work, and gives it back when the work fails.
func claimFirst(c *consumer, ctx context.Context, d amqp.Delivery) error {
	fresh, err := c.store.SetNX(ctx, d.MessageId, "taken", keep).Result()
	if err != nil {
		return errBack
	}
	if !fresh {
		return nil // a duplicate
	}
	if err := c.post(ctx, d); err != nil {
		c.store.Del(ctx, d.MessageId)
		return err
	}
	return nil
}

// markAfter looks the ID up before the work, and writes it down after it.
func markAfter(c *consumer, ctx context.Context, d amqp.Delivery) error {
	known, err := c.store.Exists(ctx, d.MessageId).Result()
	if err != nil {
		return errBack
	}
	if known > 0 {
		return nil // a duplicate
	}
	if err := c.post(ctx, d); err != nil {
		return err
	}
	c.store.Set(ctx, d.MessageId, "done", keep) // without it the work is done all the same
	return nil
}

// post returns nil when the service says 2xx.
func (c *consumer) post(ctx context.Context, d amqp.Delivery) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, c.serviceURL, bytes.NewReader(d.Body))
	if err != nil {
		return err
	}
	request.Header.Set("Idempotency-Key", d.MessageId)
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return errBack
	}
	defer func() { _ = response.Body.Close() }()
	if _, err := io.Copy(io.Discard, response.Body); err != nil || response.StatusCode/100 != 2 {
		return errBack
	}
	return nil
}

// run consumes until ctx ends.
func (c *consumer) run(ctx context.Context, log io.Writer) {
	for ctx.Err() == nil {
		if err := c.consume(ctx); err != nil && ctx.Err() == nil {
			_, _ = fmt.Fprintln(log, "connection lost:", err)
			pause(ctx, retry)
		}
	}
}

func (c *consumer) consume(ctx context.Context) error {
	connection, err := amqp.DialConfig(c.brokerURL, amqp.Config{Dial: amqp.DefaultDial(5 * time.Second)})
	if err != nil {
		return err
	}
	defer func() { _ = connection.Close() }()
	channel, err := connection.Channel()
	if err != nil {
		return err
	}
	if err := channel.Qos(1, 0, false); err != nil {
		return err
	}
	deliveries, err := channel.Consume(c.queue, "", false, false, false, false, nil)
	if err != nil {
		return err
	}
	for d := range deliveries {
		err := c.work(c, ctx, d)
		if errors.Is(err, errBack) {
			pause(ctx, retry)
			err = d.Nack(false, true)
		} else if err == nil {
			err = d.Ack(false)
		}
		if err != nil {
			return err
		}
	}
	return errors.New("the broker ended the consumer")
}

func pause(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}
