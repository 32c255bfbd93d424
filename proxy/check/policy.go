package check

import (
	"context"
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

// checkDangers reports what the process would warn of or refuse, given the queues that the other checks have found.
func (c *queueCheck) checkDangers() (all []finding) {
	name := c.queue.Name
	if _, exists := c.declared[name]; exists && c.reading != nil && !c.reading.Knows(name) {
		all = append(all, about("queue "+name).warn("the management API does not show this queue, so its dead-letter exchange is unchecked",
			"make sure that RABBITMQ_MANAGEMENT_URL names the same broker as RABBITMQ_URL, and that a proxy passes %2F on unchanged"))
	}
	known := policy.Broker{Vhost: c.cfg.Vhost(), Version: c.version, Queues: c.declared}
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
