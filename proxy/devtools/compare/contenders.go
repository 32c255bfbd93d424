package main

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"os"

	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/redis/go-redis/v9"

	"rabbitonce/proxy/test/kit/plainconsumer"
)

// contender is a column of the table.
type contender struct {
	name    string
	work    strategy // of our small programs; nil is rabbitonce
	unknown string   // rabbitonce's FORWARD_ON_UNKNOWN; "" leaves it unset
	inbox   bool     // the service does the work of a key once
	search  bool     // the lookup is a search for a mark in the service's work
}

var contenders = []contender{
	{name: "plain consumer", work: (*consumer).Forward},
	{name: "`SET NX` before the work", work: (*consumer).claimFirst},
	{name: "flag after the work", work: (*consumer).markAfter},
	{name: "rabbitonce by default"},
	{name: "rabbitonce, `retry`", unknown: "retry"},
	{name: "rabbitonce, `lookup`", unknown: "lookup"},
	{name: "rabbitonce, `lookup` by a search", unknown: "lookup", search: true},
	{name: "plain consumer, inbox in the service", work: (*consumer).Forward, inbox: true},
	{name: "rabbitonce, `retry`, inbox in the service", unknown: "retry", inbox: true},
	{name: "rabbitonce, `table`, inbox in the service", unknown: "table"}, // its inbox is in PostgreSQL
}

// consumeCommand runs one of the small programs instead of the comparison, which starts itself with it.
const consumeCommand = "consume"

// consumeFrom runs the small program of that column as the environment says.
func consumeFrom(ctx context.Context, name string) error {
	for _, one := range contenders {
		if one.name != name || one.work == nil {
			continue
		}
		options, err := redis.ParseURL(os.Getenv("REDIS_URL"))
		if err != nil {
			return err
		}
		store := redis.NewClient(options)
		defer func() { _ = store.Close() }()
		c := &consumer{store: store, Consumer: plainconsumer.Consumer{
			BrokerURL: os.Getenv("RABBITMQ_URL"), Queue: os.Getenv("QUEUES"), Prefetch: 1,
			ServiceURL: os.Getenv("FORWARD_URL"), Client: &http.Client{Timeout: timeout},
			RetryDelay: retry, Log: slog.New(slog.NewJSONHandler(os.Stdout, nil)),
		}}
		c.Run(ctx, func(ctx context.Context, d *amqp.Delivery) plainconsumer.Settlement { return one.work(c, ctx, d) })
		return nil
	}
	return fmt.Errorf("there is no program %q", name)
}

// environment is that of rabbitonce, as far as the small programs do not share it. Times are short, so that nobody waits long for what
// a killed process held.
func (c contender) environment(serviceURL, prefix, tableURL string) map[string]string {
	if c.work != nil {
		return nil
	}
	env := map[string]string{
		"DEDUP_PREFIX": prefix, "FORWARD_TIMEOUT": timeout.String(), "DEDUP_LEASE": "3s", "RETRY_BACKOFF": "500ms",
		"RETRY_HOLD": "1m",
	}
	if c.unknown == "" {
		return env
	}

	env["FORWARD_ON_UNKNOWN"] = c.unknown
	env["FORWARD_BRAKE_AFTER"] = "0"
	if c.unknown == "lookup" {
		env["FORWARD_LOOKUP_URL"] = serviceURL + "/done/{id}"
	}
	if c.search {
		env["FORWARD_BODY"] = "form:order={json:/orderId}&note={mark}"
		env["FORWARD_LOOKUP_URL"] = serviceURL + searchPath + "?q={mark}"
		env["FORWARD_LOOKUP_TEXT"] = "{mark}"
		env["FORWARD_HEALTH_PATH"] = "/health"
	}
	if c.unknown == "table" {
		env["FORWARD_TABLE_URL"] = tableURL
		env["FORWARD_UNKNOWN_MAX"] = "0" // an outcome that the table does not settle shows as "by hand"
	}
	return env
}
