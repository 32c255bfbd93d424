package check

import (
	"context"
	"fmt"
	"slices"
	"time"

	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/internal/policy"
)

// readPolicies returns a nil reading if policies stay unchecked. That is no failure, because the process works without them.
func readPolicies(ctx context.Context, cfg *config.Config) (*policy.Reading, finding) {
	const subject = about("policies")
	if cfg.ManagementURL == "" {
		return nil, subject.info("%s, or look at them: rabbitmqctl list_policies -p %s", policy.Unchecked, answer.ShellQuote(cfg.Vhost()))
	}
	if deadline, ok := ctx.Deadline(); ok { // leave time for the queues
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(deadline)/2)
		defer cancel()
	}
	reading, err := policy.Read(ctx, cfg)
	if err != nil {
		return nil, subject.warn("could not be read, so they are unchecked: "+err.Error(), "")
	}
	return reading, subject.ok("read from the management API")
}

// probeDeadLetterExchange finds out what AMQP shows of the source queue's dead-letter exchange, if policies are unchecked.
// It notes a missing one for checkDangers, and otherwise names the binding that it cannot see.
func (c *queueCheck) probeDeadLetterExchange() []finding {
	name := c.queue.Name
	source, exists := c.declared[name]
	if c.reading != nil || !exists {
		return nil
	}

	source.TargetMissing = policy.ProbeTarget(c.conn, source.Declaration) == policy.No
	c.declared[name] = source
	exchange, _ := source.Arguments["x-dead-letter-exchange"].(string)
	if source.TargetMissing || exchange == "" {
		return nil
	}

	needed := policy.UncheckedBinding(name, "the exchange "+exchange)
	if key, replaced := source.Arguments["x-dead-letter-routing-key"].(string); replaced {
		needed = fmt.Sprintf("they have the routing key %q", key)
	}
	return []finding{about("queue "+name).info("the broker's dead letters go to the exchange %s, and are dropped unless a queue is bound to it; %s. "+
		"This shows the bindings: rabbitmqctl list_bindings -p %s source_name routing_key destination_name",
		exchange, needed, answer.ShellQuote(c.cfg.Vhost()))}
}

// checkDangers reports what the process would warn of or refuse, given the queues that the other checks have found.
func (c *queueCheck) checkDangers() (all []finding) {
	name := c.queue.Name
	if _, exists := c.declared[name]; exists && c.reading != nil && !c.reading.Knows(name) {
		all = append(all, about("queue "+name).warn("the management API does not show this queue, so its dead-letter exchange is unchecked",
			"make sure that RABBITMQ_MANAGEMENT_URL names the same broker as RABBITMQ_URL, and that a proxy passes %2F on unchanged"))
	}

	known := policy.Broker{Vhost: c.cfg.Vhost(), Version: c.version, Queues: c.declared, HasAPI: c.cfg.ManagementURL != ""}
	for _, d := range policy.Judge(c.reading, &c.queue, known).Dangers {
		subject := about("dead letters " + d.Queue)
		if d.Queue == name {
			subject = about("queue " + name)
		} else if slices.ContainsFunc(broker.WaitQueues(&c.queue), func(wait broker.Destination) bool { return wait.Queue == d.Queue }) {
			subject = about("wait queues of " + name)
		}
		if d.Refused != 0 {
			all = append(all, subject.fail(d.What, d.Remedy))
		} else {
			all = append(all, subject.warn(d.What, d.Remedy))
		}
	}
	return all
}
