package check

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/internal/policy"
	"rabbitonce/proxy/status"
)

// queueCheck checks a consumed queue, its dead-letter queue and its wait queues.
type queueCheck struct {
	cfg   *config.Config
	queue config.Queue
	conn  *broker.Connection

	version  int                        // the broker's VersionNumber
	reading  *policy.Reading            // nil: policies are unchecked
	declared map[string]policy.Declared // what the checks have found so far
}

func (c *queueCheck) run() []finding {
	c.declared = map[string]policy.Declared{}
	all := c.checkSource()
	if c.queue.DeadLetterMode != config.DeadLetterByReject {
		all = append(all, c.checkDeadLetterQueue()...)
	}
	for _, f := range c.checkWaitQueues() {
		if c.queue.Ordering.Enabled() && f.Level == levelFail { // it needs one only for dead letters that the broker refuses
			f.Level, f.Message = levelWarn, f.Message+", so dead letters that the broker refuses can fill the prefetch"
		}
		all = append(all, f)
	}
	all = append(all, c.probeDeadLetterExchange()...)
	return append(all, c.checkDangers()...)
}

func (c *queueCheck) checkSource() []finding {
	name := c.queue.Name
	subject := about("queue " + name)
	messages, consumers, err := broker.CountQueue(c.conn, name, broker.AccessRead)
	if broker.EndReasonOf(err) == broker.EndQueueMissing {
		return c.checkMissingSource(subject, err)
	} else if err != nil {
		return []finding{subject.failWith(err)}
	}
	kind, err := broker.QueueType(c.conn, name)
	found := subject.ok("may be consumed; %s, %d message(s) ready, %d consumer(s)", cmp.Or(kind, "unknown type"), messages, consumers)
	switch {
	case err != nil:
		return []finding{subject.failWith(err)}
	case kind == broker.TypeStream:
		return []finding{subject.failWith(broker.ErrStream)}
	case kind != broker.TypeClassic && kind != broker.TypeQuorum:
		return []finding{found, subject.info("cannot read the arguments of a queue of unknown type")}
	}

	advice := adviseOtherConsumers(subject, consumers)
	d, err := c.readDeclaration(name, kind)
	if err != nil {
		unread := subject.info("could not read the queue's arguments: %v", err)
		if broker.EndReasonOf(err) == broker.EndPermission {
			unread = c.unreadableArguments(subject)
		}
		return append([]finding{found, unread}, advice...)
	}
	found.Message += ", " + d.String()
	return slices.Concat([]finding{found}, c.checkSettings(subject, d), advice)
}

// adviseOtherConsumers is only information, because AMQP does not tell replicas from a team's own consumers.
func adviseOtherConsumers(subject about, consumers int) []finding {
	if consumers == 0 {
		return nil
	}
	return []finding{subject.info("%s", policy.ChangesOnReturn)}
}

// unreadableArguments says what the configure permission on the source queue protects. It is no warning: most queues have no TTL.
func (c *queueCheck) unreadableArguments(subject about) finding {
	const cause = "cannot read the queue's arguments without the configure permission"
	if c.reading.Knows(c.queue.Name) {
		return subject.info(cause + ", but the management API shows its TTL and its limits")
	}
	return subject.info(cause+". If the queue has x-message-ttl, a restart or a pause can then lose messages whose work has begun: "+
		"add %s to the user's configure pattern, or set RABBITMQ_MANAGEMENT_URL. "+
		"This shows the arguments: rabbitmqctl list_queues -p %s name arguments auto_delete",
		broker.Pattern([]string{c.queue.Name}), answer.ShellQuote(c.cfg.Vhost()))
}

// readDeclaration also notes the result for checkDangers.
func (c *queueCheck) readDeclaration(queue, kind string) (broker.Declaration, error) {
	d, err := broker.ReadDeclaration(c.conn, queue, kind)
	if err != nil {
		d = broker.Declaration{}
	}
	c.declared[queue] = policy.Declared{Name: queue, Type: kind, Declaration: d}
	return d, err
}

// checkMissingSource reports notFound, unless the process is configured and allowed to declare the queue.
func (c *queueCheck) checkMissingSource(subject about, notFound error) []finding {
	found := subject.failWith(notFound)
	if c.cfg.Declares(c.queue.Name) {
		found = subject.ok("does not exist yet; it will be declared as a quorum queue (RABBITMQ_DECLARE)")
		if err := broker.WouldDeclare(c.conn, c.queue.Name, broker.SourceArguments(c.cfg, c.queue)); err != nil && !errors.Is(err, broker.ErrNotDeclared) {
			found = subject.failWith(err)
		}
	}
	// The broker checks the read permission before it looks for the queue.
	if _, err := broker.QueueType(c.conn, c.queue.Name); broker.EndReasonOf(err) == broker.EndPermission {
		return []finding{found, subject.failWith(err)}
	}
	return []finding{found}
}

// checkSettings checks what DEADLETTER_MODE=reject and ORDERING require of the queue.
func (c *queueCheck) checkSettings(subject about, d broker.Declaration) (all []finding) {
	if c.queue.DeadLetterMode == config.DeadLetterByReject && c.reading == nil { // otherwise checkDangers knows more
		if !d.Has("x-dead-letter-exchange") {
			all = append(all, subject.warn("DEADLETTER_MODE=reject, but the queue was declared without a dead-letter exchange. "+
				"Unless a policy sets one, the broker drops dead letters",
				"set DEADLETTER_MODE=queue, or add dead-letter-exchange to the queue's policy; a second policy would replace the first"))
		}
	}
	if c.queue.Ordering.Enabled() {
		all = append(all, adviseOrdering(subject, d)...)
	}
	return all
}

// checkDeadLetterQueue only warns about the declaration, because the process uses an existing queue as it is.
func (c *queueCheck) checkDeadLetterQueue() []finding {
	name := c.queue.DeadLetterQueue
	subject := about("dead letters " + name)
	messages, _, err := broker.CountQueue(c.conn, name, broker.AccessConfigure)
	if broker.EndReasonOf(err) == broker.EndQueueMissing {
		if err = broker.WouldDeclare(c.conn, name, broker.Table{"x-queue-type": broker.TypeQuorum}); err == nil || errors.Is(err, broker.ErrNotDeclared) {
			return []finding{subject.ok("will be declared when first needed")}
		}
	}
	if err != nil {
		return []finding{subject.failWith(err)}
	}
	// The remaining probes need permissions that dead-lettering does not, so their errors are not failures.
	all := []finding{subject.ok("exists, %d message(s) ready", messages)}
	if messages > 0 {
		all = append(all, subject.warn("dead letters are waiting", status.Notice{Remedy: status.DeadLetterRemedy}.RemedyFor(c.queue.Name)))
	}
	kind, err := broker.QueueType(c.conn, name)
	if e, ok := errors.AsType[*broker.Error](err); ok && e.Refused != nil {
		return append(all, subject.info("the user %s may not read it, which `rabbitonce redrive` requires. To allow that too %s",
			e.Refused.User, broker.NeededGrants(c.cfg).Redriving(name).Remedy(c.cfg.Vhost(), e.Refused.User)))
	}
	if kind == broker.TypeClassic || kind == broker.TypeQuorum {
		_, _ = c.readDeclaration(name, kind)
	}
	return all
}

// checkWaitQueues requires each existing wait queue to match what the process would declare.
func (c *queueCheck) checkWaitQueues() (all []finding) {
	subject := about("wait queues of " + c.queue.Name)
	// AMQP does not count the messages that are due, but that the source queue has not taken back yet.
	fullCount := "`rabbitmqctl list_queues -p " + answer.ShellQuote(c.cfg.Vhost()) + " name messages`"
	anyExists := false
	var usable []string
	var refused broker.Refusals
	for _, wait := range broker.WaitQueues(&c.queue) {
		name := wait.Queue
		err := broker.WouldDeclare(c.conn, name, wait.Arguments)
		switch _, differs := broker.ParseDifference(err); {
		case err == nil:
			anyExists = true
			if n, _, err := broker.CountQueue(c.conn, name, broker.AccessConfigure); err == nil && n > 0 {
				name += fmt.Sprintf(" (%d message(s) waiting)", n)
			}
			usable = append(usable, name)
		case errors.Is(err, broker.ErrNotDeclared):
			usable = append(usable, name+" (when first needed)")
		case differs:
			all = append(all, subject.fail(name+" was declared differently: "+err.Error(),
				"delete it when it is empty by "+fullCount+"; it will be recreated"))
		case !refused.Add(err):
			all = append(all, subject.failWith(fmt.Errorf("%s: %w", name, err)))
		}
	}
	for _, r := range refused {
		f := subject.fail(fmt.Sprintf("the user %s may not use %s", r.User, strings.Join(r.Names, ", ")), r.Remedy())
		f.refusedUser = r.User
		all = append(all, f)
	}
	if anyExists {
		all = append(all, subject.info("messages on their way back are not counted here: delete a wait queue only when it is empty by %s", fullCount))
	}
	if len(usable) > 0 {
		all = slices.Insert(all, 0, subject.ok("%s", strings.Join(usable, ", ")))
	}
	return all
}

func adviseOrdering(subject about, d broker.Declaration) (all []finding) {
	if active, _ := d.Arguments["x-single-active-consumer"].(bool); !active {
		all = append(all, subject.warn("ORDERING holds with one replica only, because the queue has no single active consumer",
			"run one replica, or "+policy.Redeclare+"with x-single-active-consumer"))
	}
	return append(all, subject.info("with ORDERING, a message stays unacknowledged while it is retried. "+
		"The broker's consumer_timeout (default: 30 minutes) should be longer than RETRY_MAX_AGE"))
}
