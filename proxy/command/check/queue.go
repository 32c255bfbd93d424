package check

import (
	"cmp"
	"errors"
	"slices"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/members"
	"rabbitonce/proxy/broker/policy"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/output"
	"rabbitonce/proxy/output/remedy"
	"rabbitonce/proxy/status"
)

// queueCheck checks a consumed queue, its dead-letter queue and its wait queues.
type queueCheck struct {
	cfg   *config.Config
	queue config.Queue
	conn  *broker.Connection

	exists   config.QueueExists         // shared by the checks of all queues
	version  int                        // the broker's VersionNumber
	policies *policy.Reading            // nil if the management API was not read
	members  members.Reading            // likewise
	declared map[string]policy.Declared // the queues that the checks have found so far, by name

	consumers int // of the source queue, once it has been checked
}

// run performs all checks of the queue, one after another.
func (c *queueCheck) run() []finding {
	c.declared = map[string]policy.Declared{}

	findings := c.checkSource()
	if c.queue.DeadLetterMode != config.DeadLetterByReject {
		findings = append(findings, c.checkDeadLetterQueue()...)
		findings = append(findings, c.checkFederatedDeadLetters()...)
	}

	for _, f := range c.checkWaitQueues() {
		// An ordered queue needs a wait queue only for dead letters that the broker refuses,
		// so a failure is lowered to a warning.
		if c.queue.Ordering.Enabled() && f.Level == levelFail {
			f.Level = levelWarn
			f.Message += ", so dead letters that the broker refuses can fill the prefetch"
		}
		findings = append(findings, f)
	}

	findings = append(findings, c.probeDeadLetterExchange()...)
	return append(findings, c.checkDangers()...)
}

// checkSource checks that the source queue can be consumed, and that its type and arguments suit the settings.
func (c *queueCheck) checkSource() []finding {
	name := c.queue.Name
	subject := findingSubject("queue " + name)
	if failure, isDown := c.checkOutage(name); isDown {
		return []finding{failure}
	}

	messages, consumers, err := broker.CountQueue(c.conn, name, broker.AccessRead)
	if broker.EndReasonOf(err) == broker.EndQueueMissing {
		if split, found := c.findSplit(); found {
			failure := subject.fail("there is no such queue; "+split.Problem(), split.Remedy())
			failure.rewritesQueues = true
			return []finding{failure}
		}
		return c.checkMissingSource(subject, err)
	}
	if err != nil {
		return []finding{subject.failWith(err)}
	}
	c.consumers = consumers

	queueType, err := broker.QueueType(c.conn, name)
	if err != nil {
		return []finding{subject.failWith(err)}
	}
	if queueType == broker.TypeStream {
		return []finding{subject.failWith(broker.ErrStream)}
	}

	summary := subject.ok("may be consumed; %s, %d message(s) ready, %d consumer(s)",
		cmp.Or(queueType, "unknown type"), messages, consumers)
	if queueType != broker.TypeClassic && queueType != broker.TypeQuorum {
		return []finding{summary, subject.info("cannot read the arguments of a queue of unknown type")}
	}

	var details []finding
	declaration, err := c.readDeclaration(name, queueType)
	if err != nil {
		details = []finding{c.explainUnreadArguments(subject, err)}
	} else {
		summary.Message += ", " + remedy.Prose(declaration.String())
		details = c.checkSettings(subject, declaration)
	}
	return slices.Concat([]finding{summary}, details, c.warnOfDeclaredHalf(subject), adviseOtherConsumers(subject, name, consumers))
}

// findSplit looks on the broker for a queue with a comma in its name, of which the source queue's name is one half.
func (c *queueCheck) findSplit() (config.QueueSplit, bool) {
	return config.FindQueueSplit(c.cfg.QueueNames, c.queue.Name, c.exists)
}

// warnOfDeclaredHalf warns if the source queue may exist only because RABBITMQ_DECLARE has created half of a name.
func (c *queueCheck) warnOfDeclaredHalf(subject findingSubject) []finding {
	if !c.cfg.RabbitMQDeclare {
		return nil
	}

	split, found := c.findSplit()
	if !found {
		return nil
	}

	warning := subject.warn(split.Problem(), split.Remedy())
	warning.rewritesQueues = true
	return []finding{warning}
}

// adviseOtherConsumers explains, if a queue has consumers, how a message has changed when it returns to the queue. The
// finding is not a warning, because AMQP does not show whether those consumers are only replicas of this program.
func adviseOtherConsumers(subject findingSubject, queue string, consumers int) []finding {
	if consumers == 0 {
		return nil
	}

	advice := subject.info("%s", policy.ChangesOnReturn)
	advice.ifOthersOn = queue
	return []finding{advice}
}

// explainUnreadArguments says why the source queue's arguments could not be read. If the configure permission is
// missing, it explains the risk of an unnoticed TTL. That is not a warning, because most queues have no TTL.
func (c *queueCheck) explainUnreadArguments(subject findingSubject, err error) finding {
	if broker.EndReasonOf(err) != broker.EndPermission {
		return subject.info("could not read the queue's arguments: %v", err)
	}

	const cause = "cannot read the queue's arguments without the configure permission"
	if c.policies.Knows(c.queue.Name) {
		return subject.info(cause + ", but the management API shows its TTL and its limits")
	}

	const risk = ". If the queue has x-message-ttl, a restart or a pause can then lose messages whose work has begun: " +
		"add %s to the user's configure pattern. This shows the arguments: " +
		"`rabbitmqctl list_queues -p %s name arguments auto_delete`"
	return subject.info(cause+risk, broker.Pattern([]string{c.queue.Name}), output.ShellQuote(c.cfg.Vhost()))
}

// readDeclaration reads how an existing queue was declared, and records the queue in c.declared for checkDangers.
// After an error the queue is still recorded, with an empty declaration.
func (c *queueCheck) readDeclaration(queue, queueType string) (broker.Declaration, error) {
	declaration, err := broker.ReadDeclaration(c.conn, queue, queueType)
	if err != nil {
		declaration = broker.Declaration{}
	}

	c.declared[queue] = policy.Declared{Name: queue, Type: queueType, Declaration: declaration}
	return declaration, err
}

// checkMissingSource checks a source queue that does not exist. It fails with notFoundErr, unless the process is
// configured and allowed to declare the queue.
func (c *queueCheck) checkMissingSource(subject findingSubject, notFoundErr error) (findings []finding) {
	name := c.queue.Name

	problem := notFoundErr
	if c.cfg.Declares(name) {
		problem = c.probeDeclare(name, broker.SourceArguments(c.cfg, c.queue))
	}
	if problem != nil {
		findings = append(findings, subject.failWith(problem))
	} else {
		findings = append(findings, subject.ok(
			"does not exist yet; it will be declared as a quorum queue (RABBITMQ_DECLARE)"))
	}

	// The read permission can be tested even now, because the broker checks it before it looks for the queue.
	_, err := broker.QueueType(c.conn, name)
	if broker.EndReasonOf(err) == broker.EndPermission {
		findings = append(findings, subject.failWith(err))
	}
	return findings
}

// probeDeclare returns the error that declaring a queue would cause, or nil. It does not create the queue.
func (c *queueCheck) probeDeclare(queue string, arguments broker.Table) error {
	err := broker.WouldDeclare(c.conn, queue, arguments)
	if errors.Is(err, broker.ErrNotDeclared) {
		return nil // the queue would be created
	}
	return err
}

// checkSettings checks what DEADLETTER_MODE=reject and ORDERING require of the queue.
func (c *queueCheck) checkSettings(subject findingSubject, declaration broker.Declaration) (findings []finding) {
	// If the policies were read, checkDangers judges the dead-letter exchange instead.
	rejects := c.queue.DeadLetterMode == config.DeadLetterByReject
	if rejects && c.policies == nil && !declaration.Has("x-dead-letter-exchange") {
		const message = "DEADLETTER_MODE=reject, but the queue was declared without a dead-letter exchange. " +
			"Unless a policy sets one, the broker drops dead letters"
		const remedy = "set DEADLETTER_MODE=queue, or add dead-letter-exchange to the queue's policy; " +
			"a second policy would replace the first"
		findings = append(findings, subject.warn(message, remedy))
	}

	if c.queue.Ordering.Enabled() {
		findings = append(findings, adviseOrdering(subject, declaration)...)
	}
	return findings
}

// checkDeadLetterQueue checks that the dead-letter queue exists or may be declared, and warns if it holds messages.
// It accepts any declaration, because the process uses an existing queue as it is.
func (c *queueCheck) checkDeadLetterQueue() []finding {
	name := c.queue.DeadLetterQueue
	subject := findingSubject("dead letters " + name)
	if failure, isDown := c.checkOutage(name); isDown {
		return []finding{failure}
	}

	messages, _, err := broker.CountQueue(c.conn, name, broker.AccessConfigure)
	missing := broker.EndReasonOf(err) == broker.EndQueueMissing
	if missing {
		err = c.probeDeclare(name, broker.Table{"x-queue-type": broker.TypeQuorum})
	}
	if err != nil {
		return []finding{subject.failWith(err)}
	}
	if missing {
		return []finding{subject.ok("will be declared when first needed")}
	}

	findings := []finding{subject.ok("exists, %d message(s) ready", messages)}
	if messages > 0 {
		findings = append(findings, subject.warn("dead letters are waiting", noRemedy).advise(status.DeadLetterRemedy.ForQueue(c.queue.Name)))
	} else {
		findings = append(findings, c.doubtEmptyQueue(subject)...)
	}

	// The remaining probes need permissions that dead-lettering does not, so their errors are not failures.
	queueType, err := broker.QueueType(c.conn, name)
	if brokerErr, ok := errors.AsType[*broker.Error](err); ok && brokerErr.Refused != nil {
		user := brokerErr.Refused.User
		grant := c.policies.NeededGrants(c.cfg, c.version).Redriving(name).Remedy(c.cfg.Vhost(), user)
		return append(findings, subject.info(
			"the user %s may not read it, which %s requires. To allow that too %s", user, remedy.Quoted("`rabbitonce redrive`"), grant))
	}
	if queueType == broker.TypeClassic || queueType == broker.TypeQuorum {
		// Called only to store the declaration in c.declared, where checkDangers looks for it.
		_, _ = c.readDeclaration(name, queueType)
	}
	return findings
}

// checkFederatedDeadLetters warns of dead letters that a move by federation leaves behind. A federated queue fetches
// messages only for its consumers (https://www.rabbitmq.com/docs/federated-queues), and this queue has none.
func (c *queueCheck) checkFederatedDeadLetters() []finding {
	name := c.queue.DeadLetterQueue
	policyName := c.policies.FederatedBy(name, c.version)
	if policyName == "" {
		return nil
	}

	message := "the policy " + policyName + " federates this queue, " +
		"but the upstream's dead letters stay there and are not counted here"
	const remedy = "before you retire the upstream broker, shovel its dead letters: see " +
		output.ManualAddress + "docs/4-options/moving.md"
	return []finding{findingSubject("dead letters "+name).warn(message, remedy)}
}

const consumerTimeoutAdvice = "with ORDERING, a message stays unacknowledged while it is retried. " +
	"The broker's consumer_timeout (default: 30 minutes) should be longer than RETRY_MAX_AGE"

// adviseOrdering says what ORDERING needs of the broker: a single active consumer and a long consumer timeout.
func adviseOrdering(subject findingSubject, declaration broker.Declaration) (findings []finding) {
	if !declaration.HasSingleActiveConsumer() {
		const message = "ORDERING holds with one replica only, because the queue has no single active consumer"
		remedy := "run one replica, or " + policy.Redeclare + "with x-single-active-consumer"
		findings = append(findings, subject.warn(message, remedy))
	}

	return append(findings, subject.info(consumerTimeoutAdvice))
}
