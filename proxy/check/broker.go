package check

import (
	"context"
	"errors"
	"slices"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/config"
)

const forChecking broker.Purpose = "check"

// checkBroker checks each host, publishing, and the queues.
func checkBroker(ctx context.Context, cfg *config.Config) []finding {
	if len(cfg.BrokerConfig.Validate()) > 0 {
		return []finding{about("broker").info(invalidConfig)}
	}
	b := broker.New(cfg)
	endpoints, _ := config.ParseBrokerURL(cfg.RabbitMQURL.Reveal()) // validated above
	var checks []func() []finding
	for _, e := range endpoints {
		checks = append(checks, func() []finding { return []finding{checkHost(ctx, cfg, b, e)} })
	}
	if !cfg.PublishesOnly() {
		checks = append(checks, func() []finding { return checkQueues(ctx, cfg, b) })
	}
	if cfg.Publish.Enabled() {
		checks = append(checks, func() []finding { return checkTargets(ctx, cfg.Publish.To, b) })
	}
	all := inParallel(checks)
	if i := slices.IndexFunc(all, func(f finding) bool { return f.refusedUser != "" }); i >= 0 {
		grant := broker.NeededGrants(cfg).Remedy(cfg.Vhost(), all[i].refusedUser)
		all = append(all, about("permissions").info("to grant all required permissions %s", grant))
	}
	return all
}

// checkHost checks TCP, TLS, login and vhost.
func checkHost(ctx context.Context, cfg *config.Config, b *broker.Broker, e config.Endpoint) finding {
	subject := about("broker " + e.Address())
	conn, err := b.DialHost(ctx, &cfg.BrokerConfig, e, forChecking, broker.FailoverTimeout)
	if err != nil {
		return subject.failWith(err)
	}
	defer broker.Disconnect(conn)
	transport := "without TLS"
	if e.TLS {
		transport = "with TLS"
	}
	login, _ := cfg.Login(e) // validated by checkBroker
	user := "as " + login.Username
	if login.External {
		user = "by certificate"
	}
	product, _ := conn.Properties["product"].(string)
	return subject.ok("%s %s, reached %s, logged in %s, vhost %s", product, broker.ServerVersion(conn), transport, user, e.Vhost)
}

func checkQueues(ctx context.Context, cfg *config.Config, b *broker.Broker) []finding {
	conn, disconnect, err := dial(ctx, b)
	if err != nil {
		return []finding{about("queues").info("not checked: no host of RABBITMQ_URL is usable")}
	}
	defer disconnect()
	reading, policies := readPolicies(ctx, cfg)
	checks := []func() []finding{func() []finding { return []finding{checkPublishing(ctx, b)} }}
	version := broker.VersionNumber(broker.ServerVersion(conn))
	for _, q := range cfg.Queues {
		checks = append(checks, (&queueCheck{cfg: cfg, queue: q, conn: conn, version: version, reading: reading}).run)
	}
	all := inParallel(checks)
	if ctx.Err() != nil {
		all = append(all, about("queues").failWith(context.Cause(ctx)))
	}
	return append(all, policies)
}

// checkPublishing uses its own connection, because the broker may block it (https://www.rabbitmq.com/docs/connection-blocked).
func checkPublishing(ctx context.Context, b *broker.Broker) finding {
	const subject = about("publishing")
	conn, disconnect, err := dial(ctx, b)
	if err == nil {
		defer disconnect()
		err = tryPublishing(ctx, conn)
	}
	switch {
	case errors.Is(err, errPublishersBlocked):
		return subject.fail(err.Error(), "free memory or disk on the broker; until then, messages cannot be dead-lettered or delayed")
	case err != nil:
		return subject.failWith(err)
	}
	return subject.ok("allowed for dead-lettering and retries (the broker returned an unroutable test message)")
}

// dial returns a connection that also closes when ctx ends, which aborts a probe that the broker does not answer.
func dial(ctx context.Context, b *broker.Broker) (conn *broker.Connection, disconnect func(), err error) {
	if conn, err = b.Dial(ctx, forChecking); err != nil {
		return nil, nil, err
	}
	stop := context.AfterFunc(ctx, func() { broker.Disconnect(conn) })
	return conn, func() { stop(); broker.Disconnect(conn) }, nil
}
