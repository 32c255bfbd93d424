package check

import (
	"errors"
	"fmt"
	"strings"

	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/config"
)

// queueCheck looks at one queue and at the queues that belong to it.
type queueCheck struct {
	cfg   *config.Config
	queue config.Queue
	conn  *broker.Connection
}

func (c *queueCheck) run() []Finding {
	all := c.source()
	if c.queue.DeadLetterMode != config.DeadLetterByReject {
		all = append(all, c.deadLetters()...)
	}
	if !c.queue.Ordering.Enabled() {
		all = append(all, c.waitQueues()...)
	}
	return all
}

// source looks at the queue that is consumed.
func (c *queueCheck) source() []Finding {
	name := c.queue.Name
	subject := about("queue " + name)
	messages, consumers, err := countQueue(c.conn, name, broker.AccessRead)
	if err != nil {
		return c.missing(subject, err)
	}
	kind, err := queueType(c.conn, name)
	switch {
	case err != nil:
		return []Finding{subject.failed(err)}
	case kind == typeStream:
		return []Finding{subject.failed(broker.ErrStream)}
	}
	found := subject.ok("may be consumed; %s, %d message(s) ready, %d consumer(s)", kind, messages, consumers)
	if kind != typeClassic && kind != typeQuorum {
		return []Finding{found, subject.info("its type is not known here, so its arguments are not looked at")}
	}
	facts, err := factsOf(c.conn, name, kind)
	switch {
	case broker.EndReasonOf(err) == broker.EndPermission:
		return []Finding{found, subject.info("its arguments are told only to a user with the configure permission, which is not needed otherwise: "+
			"rabbitmqctl list_queues -p %s name arguments", answer.ShellQuote(c.cfg.Vhost()))}
	case err != nil:
		return []Finding{found, subject.info("its arguments could not be told: %v", err)}
	}
	found.Message += ", " + facts.String()
	all := append([]Finding{found}, adviseSource(subject, kind, facts)...)
	if exchange, _ := facts.arguments["x-dead-letter-exchange"].(string); exchange != "" && c.queue.DeadLetterMode == config.DeadLetterByReject {
		all = append(all, c.graveyard(subject, exchange))
	}
	return append(all, adviseDemands(subject, kind, facts, demandsOf(c.cfg.Vhost(), c.queue), brokerNumber(c.conn))...)
}

// graveyard looks at the exchange that rejected messages go to. The broker takes the name of one that is not there, too.
func (c *queueCheck) graveyard(subject about, exchange string) Finding {
	err := onChannel(c.conn, func(ch *broker.Channel) error {
		return ch.ExchangeDeclarePassive(exchange, "direct", true, false, false, false, nil) // the type is not compared
	})
	if e, ok := errors.AsType[*broker.AMQPError](err); ok && e.Code == broker.NotFound {
		return subject.fail(fmt.Sprintf("its dead-letter exchange %s does not exist, so the broker drops dead letters (DEADLETTER_MODE=reject)", exchange),
			"declare the exchange and bind a queue to it, or set DEADLETTER_MODE=queue")
	}
	return subject.info("dead letters go to the exchange %s, and are dropped where no queue is bound to it: rabbitmqctl list_bindings -p %s source_name routing_key destination_name",
		exchange, answer.ShellQuote(c.cfg.Vhost()))
}

// missing is about a queue that cannot be seen. One that is not there may be declared, if RABBITMQ_DECLARE says so.
func (c *queueCheck) missing(subject about, err error) []Finding {
	all := []Finding{subject.failed(err)}
	if broker.EndReasonOf(err) != broker.EndQueueMissing {
		return all
	}
	if c.cfg.RabbitMQDeclare {
		declare := wouldDeclare(c.conn, c.queue.Name, broker.SourceArguments(c.cfg, c.queue))
		all[0] = subject.ok("is not there; it will be declared (RABBITMQ_DECLARE), as a quorum queue")
		if declare != nil && !errors.Is(declare, errNotDeclared) {
			all[0] = subject.failed(declare)
		}
	}
	if _, err := queueType(c.conn, c.queue.Name); broker.EndReasonOf(err) == broker.EndPermission { // the broker looks at that first
		all = append(all, subject.failed(err))
	}
	return all
}

// anew is how to change what a queue was declared with: the broker takes no other declaration while the queue is there.
func anew(how string) string { return "when it is empty, delete it and declare it " + how }

// adviseSource says what in a queue's declaration could cost something.
func adviseSource(subject about, kind string, facts queueFacts) []Finding {
	var all []Finding
	if !facts.durable {
		all = append(all, subject.warn("the queue is not durable, and lost with all its messages when the broker restarts", anew("as durable")))
	}
	if facts.autoDelete {
		all = append(all, subject.warn("the queue is deleted, with all its messages, when its last consumer ends", anew("without auto-delete")))
	}
	if limit, ok := facts.number("x-delivery-limit"); ok && kind == typeQuorum && limit >= 0 && limit < broker.ReturnsLimit {
		all = append(all, subject.warn(fmt.Sprintf("the broker drops or dead-letters a message that came back more than %d time(s), and each lost connection is one", limit),
			anew(fmt.Sprintf("without x-delivery-limit, or with %d or more", broker.ReturnsLimit))))
	}
	return all
}

// demands are what settings ask of the declaration of a queue.
type demands struct {
	order  bool // messages are kept in order: retries in place, nothing goes through wait queues
	reject bool // dead letters go to the queue's own dead-letter exchange

	unlimited string // the command that takes the broker's own delivery limit off the queue
}

func demandsOf(vhost string, q config.Queue) demands {
	return demands{
		order: q.Ordering.Enabled(), reject: q.DeadLetterMode == config.DeadLetterByReject,
		unlimited: fmt.Sprintf(`rabbitmqctl set_policy -p %s --apply-to queues %s %s '{"delivery-limit": -1}'`,
			answer.ShellQuote(vhost), answer.ShellQuote("no-delivery-limit-"+q.Name), answer.ShellQuote(broker.Pattern([]string{q.Name}))),
	}
}

// adviseDemands says where a declaration falls short of what settings ask. version is the broker's, as in 4.0 = 400.
func adviseDemands(subject about, kind string, facts queueFacts, d demands, version int) []Finding {
	var all []Finding
	if d.reject && !facts.has("x-dead-letter-exchange") {
		all = append(all, subject.warn("DEADLETTER_MODE=reject, and the queue was declared without a dead-letter exchange: unless a policy names one the broker drops dead letters",
			"set a policy with dead-letter-exchange, or DEADLETTER_MODE=queue"))
	}
	if !d.order {
		return all
	}
	if active, _ := facts.arguments["x-single-active-consumer"].(bool); !active {
		all = append(all, subject.warn("ORDERING, and the queue has no single active consumer: the order holds with one replica only", "run one replica, or "+anew("with x-single-active-consumer")))
	}
	const moved = "messages are returned and not moved aside, so the broker can drop or dead-letter one that came back often"
	switch declared := facts.has("x-delivery-limit"); {
	case kind != typeQuorum || !countsReturns(facts, version):
	case declared: // which a policy of -1 does not take off
		all = append(all, subject.warn("ORDERING, and the queue was declared with a delivery limit: "+moved, anew("without x-delivery-limit")))
	default:
		all = append(all, subject.warn("ORDERING, and unless a policy has taken it off the broker's own delivery limit holds: "+moved, d.unlimited))
	}
	return append(all, subject.info("ORDERING: a message is retried in place and held unacknowledged meanwhile; the broker's consumer_timeout (30 minutes unless set) should be longer than RETRY_MAX_AGE"))
}

// countsReturns tells whether a quorum queue drops messages that were returned often. From 4.0 on it has a limit unless
// it is taken off, and from 4.3 on what is returned in good order does not count
// (https://www.rabbitmq.com/docs/quorum-queues#poison-message-handling).
func countsReturns(facts queueFacts, version int) bool {
	if limit, ok := facts.number("x-delivery-limit"); ok {
		return limit >= 0
	}
	return version >= 400 && version < 403
}

// deadLetters looks at the queue for dead letters. One that exists is used as it is.
func (c *queueCheck) deadLetters() []Finding {
	name := c.queue.DeadLetterQueue
	subject := about("dead letters " + name)
	letters, _, err := countQueue(c.conn, name, broker.AccessConfigure)
	if broker.EndReasonOf(err) == broker.EndQueueMissing {
		err = wouldDeclare(c.conn, name, broker.Table{"x-queue-type": typeQuorum})
		if err == nil || errors.Is(err, errNotDeclared) {
			return []Finding{subject.ok("is declared when the first letter needs it")}
		}
	}
	if err != nil {
		return []Finding{subject.failed(err)}
	}
	found := []Finding{subject.ok("is there, %d message(s) ready", letters)}
	kind, err := queueType(c.conn, name)
	if t, ok := errors.AsType[*broker.Error](err); ok && t.Refused != nil {
		return append(found, subject.info("`rabbitonce redrive` as the user %s may not read it. To allow that too: %s",
			t.Refused.User, broker.NeededGrants(c.cfg).Redriving(name).Command(c.cfg.Vhost(), t.Refused.User)))
	}
	if err != nil || kind != typeClassic && kind != typeQuorum {
		return found // seeing more takes permissions that writing to it does not
	}
	if facts, err := factsOf(c.conn, name, kind); err == nil {
		found = append(found, adviseLetters(subject, facts)...)
	}
	return found
}

// adviseLetters says how a dead-letter queue can lose letters.
func adviseLetters(subject about, facts queueFacts) []Finding {
	var all []Finding
	lossy := func(what, remedy string) { all = append(all, subject.warn(what, remedy)) }
	if !facts.durable || facts.autoDelete {
		lossy("the queue does not live as long as its letters: it is not durable, or deleted with its last consumer", anew("as durable, without auto-delete"))
	}
	limited := facts.has("x-max-length") || facts.has("x-max-length-bytes")
	if overflow, _ := facts.arguments["x-overflow"].(string); limited && !strings.HasPrefix(overflow, "reject-publish") {
		lossy("at its length limit the queue drops its oldest letters", anew("with x-overflow reject-publish, or without a limit"))
	}
	if facts.has("x-message-ttl") || facts.has("x-expires") {
		lossy("its letters, or the queue with them, go after a time (x-message-ttl, x-expires)", anew("without them"))
	}
	return all
}

// waiting says how many messages wait in a queue, if any do.
func (c *queueCheck) waiting(queue string) string {
	if n, _, err := countQueue(c.conn, queue, broker.AccessConfigure); err == nil && n > 0 {
		return fmt.Sprintf(" (%d message(s) wait)", n)
	}
	return ""
}

// waitQueues looks at the queues that messages wait in. They have to be as they would be declared.
func (c *queueCheck) waitQueues() []Finding {
	subject := about("wait queues of " + c.queue.Name)
	var good []string
	var all []Finding
	var refused broker.Refusals
	for _, step := range config.WaitSteps(c.queue.Retry.Backoff, c.queue.Retry.Hold) {
		name := config.WaitQueueName(c.queue.Name, step)
		err := wouldDeclare(c.conn, name, broker.WaitArguments(c.queue.Name, step))
		_, differs := parseDifference(err)
		switch {
		case err == nil:
			good = append(good, name+c.waiting(name))
		case errors.Is(err, errNotDeclared):
			good = append(good, name+" (when first needed)")
		case differs:
			all = append(all, subject.fail(fmt.Sprintf("%s was declared otherwise: %v", name, err), "delete it when it is empty; it is declared anew when it is needed"))
		case !refused.Add(err):
			all = append(all, subject.failed(fmt.Errorf("%s: %w", name, err)))
		}
	}
	for _, r := range refused {
		f := subject.fail(fmt.Sprintf("the user %s may not use %s", r.User, strings.Join(r.Names, ", ")), r.Remedy())
		f.refused = r.User
		all = append(all, f)
	}
	if len(good) > 0 {
		all = append([]Finding{subject.ok("%s", strings.Join(good, ", "))}, all...)
	}
	return all
}
