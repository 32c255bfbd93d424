package check

import (
	"context"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/config"
)

const forChecking broker.Purpose = "check"

// checkBroker checks each host, the queues and the entries of PUBLISH_TO. If a permission is missing, the last finding
// says how to grant all that are required.
func checkBroker(ctx context.Context, cfg *config.Config) []finding {
	if len(cfg.BrokerConfig.Validate()) > 0 {
		return []finding{findingSubject("broker").info(invalidConfig)}
	}
	client := broker.New(cfg)
	endpoints, _ := config.ParseBrokerURL(cfg.RabbitMQURL.Reveal()) // validated above

	grants := broker.NeededGrants(cfg) // checkQueues adds what only the management API shows

	var checks []checkFunc
	for _, endpoint := range endpoints {
		checks = append(checks, func() []finding { return []finding{checkHost(ctx, cfg, client, endpoint)} })
	}
	if !cfg.PublishesOnly() {
		checks = append(checks, func() []finding { return checkQueues(ctx, cfg, client, &grants) })
	}
	if cfg.Publish.Enabled() {
		checks = append(checks, func() []finding { return checkTargets(ctx, cfg.Publish.To, client) })
	}
	checks = append(checks, func() []finding { return checkQuotas(ctx, cfg) })
	findings := inParallel(checks)

	for _, f := range findings {
		lacksPermission := f.refusedUser != ""
		if lacksPermission {
			grant := grants.Remedy(cfg.Vhost(), f.refusedUser)
			return append(findings, findingSubject("permissions").info("to grant all required permissions %s", grant))
		}
	}
	return findings
}

// checkHost connects to one host of the broker, which tests TCP, TLS, the login and the vhost.
func checkHost(ctx context.Context, cfg *config.Config, client *broker.Broker, endpoint config.Endpoint) finding {
	subject := findingSubject("broker " + endpoint.Address())

	conn, err := client.DialHost(ctx, &cfg.BrokerConfig, endpoint, forChecking, broker.FailoverTimeout)
	if err != nil {
		return subject.failWith(err)
	}
	defer broker.Disconnect(conn)

	transport := "without TLS"
	if endpoint.TLS {
		transport = "with TLS"
	}

	login, _ := cfg.Login(endpoint) // validated by checkBroker
	user := "as " + login.Username
	if login.External {
		user = "by certificate"
	}

	product, _ := conn.Properties["product"].(string)
	return subject.ok("%s %s, reached %s, logged in %s, vhost %s",
		product, broker.ServerVersion(conn), transport, user, endpoint.Vhost)
}

// checkQueues checks every consumed queue with its policies, and that retries and dead letters can be published.
// It updates grants by those policies.
func checkQueues(ctx context.Context, cfg *config.Config, client *broker.Broker, grants *broker.Grants) []finding {
	const subject = findingSubject("queues")

	broker.AvoidCutOffHosts(ctx, client, forChecking, countedQueues(cfg)...)
	conn, disconnect, err := broker.DialForTask(ctx, client, forChecking)
	if err != nil {
		return []finding{subject.info("not checked: no host of RABBITMQ_URL is usable")}
	}
	defer disconnect()

	policies, policiesFindings := readPolicies(ctx, cfg)
	members, membersFindings := readMembers(ctx, cfg, policies)

	conn, disconnectBetter := findBetterNode(ctx, cfg, client, conn, members)
	defer disconnectBetter()
	version := broker.VersionNumber(broker.ServerVersion(conn))
	*grants = policies.NeededGrants(cfg, version)

	exists := config.QueueExists(func(queue string) (bool, error) { return broker.HasQueue(conn, queue) }).Remembered()

	checks := []checkFunc{
		func() []finding { return []finding{checkPublishing(ctx, client)} },
	}
	for _, queue := range cfg.Queues {
		check := &queueCheck{
			cfg:      cfg,
			queue:    queue,
			conn:     conn,
			exists:   exists,
			version:  version,
			policies: policies,
			members:  members,
		}
		checks = append(checks, check.run, func() []finding { return check.checkAcks(ctx) })
		checks = append(checks, func() []finding { return check.checkUnbound(ctx) })
	}
	checks = append(checks, func() []finding { return checkBindings(ctx, cfg, conn) })

	findings := reportCutOff(ctx, subject, inParallel(checks))
	findings = append(findings, policiesFindings...)
	return append(findings, membersFindings...)
}
