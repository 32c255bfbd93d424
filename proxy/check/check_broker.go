package check

import (
	"context"
	"errors"
	"time"

	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/config"
)

const forChecking broker.Purpose = "check"

// Broker looks at each host, at publishing, and at the queues.
func Broker(ctx context.Context, cfg *config.Config) []Finding {
	if len(cfg.BrokerConfig.Validate()) > 0 {
		return []Finding{about("broker").info("not looked at: the configuration is wrong")}
	}
	b := broker.New(cfg)
	checks := hostChecks(ctx, b, cfg)
	checks = append(checks, func() []Finding { return checkQueues(ctx, cfg, b) })
	all := InParallel(checks...)
	return append(all, permissionsNeeded(cfg, all)...)
}

// hostChecks has one check for each host.
func hostChecks(ctx context.Context, b *broker.Broker, cfg *config.Config) []func() []Finding {
	endpoints, _ := config.ParseBrokerURL(cfg.RabbitMQURL.Reveal()) // it was validated
	var checks []func() []Finding
	for _, e := range endpoints {
		checks = append(checks, func() []Finding { return []Finding{checkHost(ctx, b, cfg, e)} })
	}
	return checks
}

// checkHost dials one host: TCP, TLS, login, vhost.
func checkHost(ctx context.Context, b *broker.Broker, cfg *config.Config, e config.Endpoint) Finding {
	subject := about("broker " + e.Address())
	conn, err := b.DialHost(ctx, &cfg.BrokerConfig, e, forChecking, broker.FailoverTimeout)
	if err != nil {
		return subject.failed(err)
	}
	defer hangUp(conn)
	transport := "without TLS"
	if e.TLS {
		transport = "by TLS"
	}
	return subject.ok("%s, reached %s, logged in%s, vhost %s", brokerVersion(conn), transport, loginName(cfg, e), e.Vhost)
}

func loginName(cfg *config.Config, e config.Endpoint) string {
	who, err := cfg.Login(e)
	switch {
	case err != nil:
		return ""
	case who.External:
		return " by certificate"
	}
	return " as " + who.Username
}

func hangUp(conn *broker.Connection) { _ = conn.CloseDeadline(time.Now().Add(broker.CloseTimeout)) }

// checkQueues looks at publishing and at each queue, over two connections: one that published may be blocked.
func checkQueues(ctx context.Context, cfg *config.Config, b *broker.Broker) []Finding {
	conn, err := b.Dial(ctx, forChecking)
	if err != nil {
		return []Finding{about("queues").info("not looked at: no host of RABBITMQ_URL could be used")}
	}
	defer hangUp(conn)
	stop := context.AfterFunc(ctx, func() { hangUp(conn) }) // ends a question that the broker does not answer
	defer stop()
	checks := []func() []Finding{func() []Finding { return []Finding{checkPublishing(ctx, b)} }}
	for _, q := range cfg.Queues {
		checks = append(checks, func() []Finding { return (&queueCheck{cfg: cfg, queue: q, conn: conn}).run() })
	}
	all := InParallel(checks...)
	if ctx.Err() != nil {
		all = append(all, about("queues").failed(context.Cause(ctx)))
	}
	return append(all, about("policies").info("no client sees what a policy adds to a queue. None should limit the length or the time to live of a queue named here, nor expire it: "+
		"rabbitmqctl list_policies -p %s", answer.ShellQuote(cfg.Vhost())))
}

// checkPublishing tries what dead letters and waiting messages need.
func checkPublishing(ctx context.Context, b *broker.Broker) Finding {
	const subject = about("publishing")
	conn, err := b.Dial(ctx, forChecking)
	if err != nil {
		return subject.failed(err)
	}
	defer hangUp(conn)
	stop := context.AfterFunc(ctx, func() { hangUp(conn) })
	defer stop()
	switch err := tryPublishing(ctx, conn); {
	case errors.Is(err, errPublishersBlocked):
		return subject.fail(err.Error(), "free memory or disk on the broker; until then no dead letter and no waiting message leaves")
	case err != nil:
		return subject.failed(err)
	}
	return subject.ok("allowed (a message that no queue takes came back)")
}

// permissionsNeeded is the line that grants all that is needed, once, when something lacked.
func permissionsNeeded(cfg *config.Config, all []Finding) []Finding {
	for _, f := range all {
		if f.refused != "" {
			return []Finding{about("permissions").info("all that this process needs: %s", broker.NeededGrants(cfg).Command(cfg.Vhost(), f.refused))}
		}
	}
	return nil
}
