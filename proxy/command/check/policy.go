package check

import (
	"context"
	"fmt"
	"time"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/policy"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/output"
)

// readPolicies reads the broker's policies from the management API, and returns findings that say whether it could.
// If not, the policies are nil. No finding is a failure, because the process works without the API.
func readPolicies(ctx context.Context, cfg *config.Config) (*policy.Reading, []finding) {
	const subject = findingSubject("policies")

	ctx, cancel := withHalfTheTime(ctx) // the other half is for the checks of the queues
	defer cancel()

	policies, err := policy.Read(ctx, cfg)
	switch {
	case err == nil:
		return policies, []finding{subject.ok("read from the management API")}
	case cfg.ManagementURL != "":
		return nil, []finding{subject.warn("could not be read, so they are unchecked: "+err.Error(), noRemedy)}
	}

	findings := []finding{
		subject.info("%s. This shows them: `rabbitmqctl list_policies -p %s`", policy.Unchecked, output.ShellQuote(cfg.Vhost())),
		subject.info("%v", err),
	}
	for _, warning := range cfg.UncheckedWarnings {
		findings = append(findings, findingSubject("configuration").warn(warning, noRemedy))
	}
	return nil, findings
}

// withHalfTheTime returns a context that ends halfway to the deadline of ctx.
func withHalfTheTime(ctx context.Context) (context.Context, context.CancelFunc) {
	deadline, _ := ctx.Deadline() // Run sets one
	return context.WithTimeout(ctx, time.Until(deadline)/2)
}

const uncheckedBindingsFormat = "the broker's dead letters go to the exchange %s, " +
	"and are dropped unless a queue is bound to it; %s. This shows the bindings: " +
	"`rabbitmqctl list_bindings -p %s source_name routing_key destination_name`"

// probeDeadLetterExchange checks the source queue's dead-letter exchange over AMQP, if the management API was not read.
// It records a missing exchange in c.declared, for checkDangers to report. AMQP does not show bindings, so for an
// existing exchange the finding tells the operator which binding to look for.
func (c *queueCheck) probeDeadLetterExchange() []finding {
	name := c.queue.Name
	source, exists := c.declared[name]
	if c.policies != nil || !exists {
		return nil
	}

	targetExists := policy.ProbeTarget(c.conn, source.Declaration)
	source.TargetMissing = targetExists == policy.No
	c.declared[name] = source

	exchange, _ := source.Arguments["x-dead-letter-exchange"].(string)
	if source.TargetMissing || exchange == "" {
		return nil
	}

	bindingHint := policy.UncheckedBinding(name, "the exchange "+exchange)
	if key, ok := source.Arguments["x-dead-letter-routing-key"].(string); ok {
		bindingHint = fmt.Sprintf("they have the routing key %q", key)
	}

	subject := findingSubject("queue " + name)
	return []finding{subject.info(uncheckedBindingsFormat,
		exchange, bindingHint, output.ShellQuote(c.cfg.Vhost()))}
}

// checkDangers reports the policies and queue arguments that the running process would warn of or refuse. It must run
// after the other checks, which fill c.declared.
func (c *queueCheck) checkDangers() (findings []finding) {
	name := c.queue.Name
	_, exists := c.declared[name]
	isConfigured := c.cfg.ManagementURL != ""
	if exists && isConfigured && c.policies != nil && !c.policies.Knows(name) {
		const message = "the management API does not show this queue, so its dead-letter exchange is unchecked"
		const remedy = "make sure that RABBITMQ_MANAGEMENT_URL names the same broker as RABBITMQ_URL, " +
			"and that a proxy passes %2F on unchanged"
		findings = append(findings, c.subjectOf(name).warn(message, remedy))
	}

	brokerFacts := policy.Broker{
		Vhost:    c.cfg.Vhost(),
		Version:  c.version,
		Queues:   c.declared,
		HasAPI:   isConfigured,
		Thorough: true,
		Gaps:     c.members.Gaps(&c.queue, c.cfg.Vhost(), c.version),
	}
	verdict := policy.Judge(c.policies, &c.queue, brokerFacts)

	if verdict.RetryGap.MayBind() {
		attempt, aboutBinding := c.foreseeAttempt(verdict.RetryGap)
		findings = append(findings, aboutBinding...)

		brokerFacts.Attempt = attempt
		verdict = policy.Judge(c.policies, &c.queue, brokerFacts)
	}

	for _, danger := range verdict.Dangers {
		subject := c.subjectOf(danger.Queue)
		processWouldRefuse := danger.Refused != 0
		if processWouldRefuse {
			findings = append(findings, subject.fail(danger.What, noRemedy).advise(danger.Remedy))
		} else {
			findings = append(findings, subject.warn(danger.What, noRemedy).advise(danger.Remedy))
		}
	}
	return findings
}

// subjectOf returns the subject for findings about the source queue, one of its wait queues, or its dead-letter queue.
func (c *queueCheck) subjectOf(queue string) findingSubject {
	if queue == c.queue.Name {
		return findingSubject("queue " + queue)
	}

	for _, wait := range broker.WaitQueues(&c.queue) {
		if wait.Queue == queue {
			return findingSubject("wait queues of " + c.queue.Name)
		}
	}
	return findingSubject("dead letters " + queue)
}
