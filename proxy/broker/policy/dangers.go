package policy

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/republish"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/output/remedy"
)

// role is what a queue is to the process.
type role uint8

const (
	roleSource role = iota
	roleWait
	roleDeadLetters // DEADLETTER_QUEUE
	roleDestination // a queue behind the source queue's dead-letter exchange
)

// overflowCaution is appended to the danger of a length limit, whose obvious fix loses messages in another way.
const overflowCaution = ". Setting overflow to reject-publish helps only if every publisher uses confirms and resends, " +
	"which a dead-letter exchange normally does not"

// dangerFinder collects the dangers of one queue under one set of rules. docs/5-reference/policies.md has an overview.
// Its check methods add to found, and its advise methods return the text of a remedy.
type dangerFinder struct {
	queue   queueRules
	role    role
	limits  Limits
	source  Limits   // of the source queue
	reading *Reading // nil if policies are unchecked
	vhost   string
	guessed bool // it is not known whether the policies apply

	// sparing leaves out what only another program can cause, and policies that may not apply. It keeps a sound setup quiet
	// whose operator has not asked for its policies.
	sparing    bool
	gapCanLose bool // see Verdict.gapCanLose

	// Only for the source queue, its dead-letter queue and its wait queues:
	cfg   *config.Queue
	known Broker

	found []Danger
}

// checkSource finds all dangers of a source queue.
func (f *dangerFinder) checkSource(cfg *config.Queue) {
	ordered := cfg.Ordering.Enabled()

	f.checkDurability("the queue, its bindings and its messages are deleted " +
		"when the last replica stops or loses the broker")

	if f.queue.AutoDelete && ordered && !f.queue.HasSingleActiveConsumer() {
		f.warnOfDeclaration("single-active-consumer", "with x-single-active-consumer",
			"the consumer timeout deletes this ordered queue, "+
				"and a long pause or a lack of memory for a body can change its order")
	}

	f.checkDeadLettering(cfg)
	f.checkExpiry("the queue, its bindings and its messages")
	f.checkSourceDeliveryLimit(ordered)
	if ordered {
		f.checkDelayedRetry()
	}
	f.checkConsumerTimeout(cfg)
}

// checkDelayedRetry refuses ORDERING on a quorum queue that delays returned messages.
func (f *dangerFinder) checkDelayedRetry() {
	delayedRetry, ok := f.queue.textSetting(keyDelayedRetry)
	if !ok || delayedRetry.text == "disabled" || f.queue.Type != broker.TypeQuorum {
		return
	}

	const effect = "later messages overtake a returned one, which breaks ORDERING"
	danger := f.newDanger(delayedRetry, effect, f.adviseRemoving(delayedRetry))
	f.refuse(danger, Ordering, "The queue is not processed")
}

// checkConsumerTimeout warns if the broker's consumer timeout leaves too little margin. The timeout should be at least
// twice as long as the process can hold a message.
func (f *dangerFinder) checkConsumerTimeout(cfg *config.Queue) {
	timeout, ok := f.queue.numberSetting(keyConsumerTimeout)
	if !ok || timeout.duration() >= 2*config.LongestHold {
		return
	}

	// Without ORDERING only the request counts, because a message that waits moves to a wait queue in time.
	if !cfg.Ordering.Enabled() && timeout.duration() >= 2*cfg.Forward.Timeout {
		return
	}

	effect := fmt.Sprintf("the broker takes back a message that is held for %v, "+
		"which a slow request or a wait under ORDERING can exceed", timeout.duration())
	f.warn(timeout, effect, f.adviseRemoving(timeout))
}

// checkSourceDeliveryLimit warns if the source queue's delivery limit can lose messages.
func (f *dangerFinder) checkSourceDeliveryLimit(ordered bool) {
	limit, ok := f.queue.deliveryLimit()
	if !ok {
		return
	}

	switch {
	case ordered:
		// Any limit is a danger here. A wait queue would reset the delivery count, but ordered messages never enter
		// one. Each closed channel raises the count, in every version of the broker.
		effect := "with ORDERING, each restart, crash, lost connection and lack of memory for a body " +
			"returns all held messages, until the broker drops or dead-letters them"
		f.warn(limit, effect, f.adviseNoDeliveryLimit(limit))

	case f.dropsAsCycle():
		effect := fmt.Sprintf("no dead-letter exchange keeps a message that is returned more than %d time(s): %s",
			limit.number, f.describeCycle())
		f.warn(limit, effect, f.adviseNoDeliveryLimit(limit))

	case limit.number < broker.ArrivalLimit:
		effect := fmt.Sprintf("the broker drops or dead-letters a message that is returned more than %d time(s), "+
			"as by a crash or a lost connection", limit.number)
		f.warn(limit, effect, f.adviseHigherDeliveryLimit(limit))
	}
}

// checkDeadLetterQueue finds all dangers of DEADLETTER_QUEUE.
func (f *dangerFinder) checkDeadLetterQueue(retention time.Duration) {
	f.checkDurability("the queue and its dead letters are deleted when its last consumer ends")
	if !f.sparesPeriod(keyTTL, retention) {
		f.checkDeadLetterTTL()
	}

	var mitigation string
	if f.reading.holdsDeadLettersBack(f.limits, f.source) {
		mitigation = ". rabbitonce holds dead letters back while the queue seems full, but cannot be sure to be in time"
	}
	f.checkDeadLetterOverflow(mitigation)

	if !f.sparesPeriod(keyExpires, retention) {
		f.checkExpiry("the queue and its dead letters")
	}

	if delay, ok := f.queue.returnDelay(); ok {
		const effect = "reading dead letters hides them for a while, so that commands and the page find none"
		f.warn(delay, effect, f.adviseRemoving(delay))
	}

	// Warn only of a limit that is certainly in force. An unread policy may lift the broker's default limit.
	// No policy can lift a limit that the queue was declared with.
	limit, hasLimit := f.queue.deliveryLimit()
	limitIsCertain := f.limits.Checked || f.queue.argument(keyDeliveryLimit) != nil
	isDefault := len(f.queue.numberSources(keyDeliveryLimit)) == 0 // which the commands stay well within
	isSpared := f.sparing && isDefault
	if hasLimit && limitIsCertain && !isSpared {
		effect := fmt.Sprintf("the broker deletes a dead letter that is returned more than %d time(s), "+
			"as by viewing it in the management UI or by an interrupted redrive", limit.number)
		f.warn(limit, effect, f.adviseNoDeliveryLimit(limit))
	}
}

// sparesPeriod reports whether a policy's TTL or expiry is long enough to need no warning: see Guard.KeepsDeadLetters.
func (f *dangerFinder) sparesPeriod(key string, retention time.Duration) bool {
	period, _ := f.queue.numberSetting(key)
	return f.sparing && period.policy != nil && period.duration() >= retention
}

// checkDeadLetterTTL warns of a message TTL on a queue that holds dead letters.
func (f *dangerFinder) checkDeadLetterTTL() {
	ttl, ok := f.queue.numberSetting(keyTTL)
	if !ok {
		return
	}

	remedy := f.adviseRemoving(ttl)

	// A delay queue needs its TTL. Dead letters would vanish behind it, because their key is the queue's name, or else
	// return and fail for ever.
	if f.role == roleDeadLetters && f.mayBeDelayQueue(f.queue) {
		if ttl.policy != nil && ttl.policy.isOnlyFor(f.queue.Name) { // no command to paste before that is decided
			remedy = "remove the key from the policy"
		}
		remedy = "dead letters need a queue that keeps them. If this is a delay queue of your own, leave it as it is: " +
			f.adviseMovingDeadLetters() + ". Otherwise " + remedy
	}

	effect := fmt.Sprintf("dead letters are kept for only %v, so a backlog that a broken service rejects can expire there", ttl.duration())
	f.warn(ttl, effect, remedy)
}

// mayBeDelayQueue reports whether DEADLETTER_QUEUE, under these rules, may be the team's delay queue. A TTL and a dead-letter
// exchange suggest that, unless both come from a policy that is meant for the source queue.
func (f *dangerFinder) mayBeDelayQueue(rules queueRules) bool {
	ttl, hasTTL := rules.numberSetting(keyTTL)
	exchange, hasExchange := rules.textSetting(keyExchange)
	if !hasTTL || !hasExchange {
		return false
	}
	if ttl.policy == nil || ttl.policy != exchange.policy {
		return true
	}

	_, coversSource := f.rulesUnder(ttl.policy, f.cfg.Name)
	return !coversSource
}

// adviseMovingDeadLetters selects only rabbitonce's reasons. The broker's dead letters in a delay queue are the team's
// retries, which return by themselves.
func (f *dangerFinder) adviseMovingDeadLetters() remedy.Text {
	isBrokers := func(reason string) bool { return strings.HasPrefix(reason, "broker-") }
	reasons := strings.Join(slices.DeleteFunc(republish.RedriveReasons(), isBrokers), ",")

	queue := []string{"QUEUE"}
	save := remedy.Command("dead-letters export", queue, "--from", f.queue.Name, "--reason", reasons, "--output", "FILE")
	restore := remedy.Command("dead-letters import", append(queue, "FILE"))

	return remedy.Sprintf("set DEADLETTER_QUEUE to a new name, and restart. Before the dead letters expire, "+
		"copy those of each queue: run %s and then %s", save, restore)
}

// checkDeadLetterOverflow warns of each length limit at which a queue deletes its oldest dead letter.
// mitigation is added to the warning, and may be empty.
func (f *dangerFinder) checkDeadLetterOverflow(mitigation string) {
	for _, limit := range f.queue.dropHeadLimits() {
		effect := "a dead letter that arrives in the full queue deletes the oldest" + mitigation + overflowCaution
		f.warn(limit, effect, f.adviseRemoving(limit))
	}
}

// checkWaitQueue finds all dangers of a wait queue, and refuses publishing to a queue that can lose waiting messages.
// maxAge is RETRY_MAX_AGE.
func (f *dangerFinder) checkWaitQueue(maxAge time.Duration) {
	const meanwhile = "Messages wait in the process instead"

	if !f.queue.refusesWhenFull() { // at-least-once dead-lettering needs reject-publish
		const effect = "the broker deletes a waiting message if the source queue does not take it back"
		overflow, _ := f.queue.textSetting(keyOverflow)
		danger := f.newDanger(overflow, effect, f.adviseChanging(overflow, "reject-publish"))
		f.refuse(danger, Publishing, meanwhile)
	}

	expiry, ok := f.queue.numberSetting(keyExpires)
	if ok && f.waitQueueExpiresTooSoon(expiry.duration(), maxAge) {
		const effect = "the broker can delete the queue while messages wait in it"
		danger := f.newDanger(expiry, effect, f.adviseRemoving(expiry))
		f.refuse(danger, Publishing, meanwhile)
		return
	}

	f.checkExpiry("the queue and its waiting messages")
}

// waitQueueExpiresTooSoon reports whether a wait queue's expiry is so short that the queue must not be used.
func (f *dangerFinder) waitQueueExpiresTooSoon(expiry, maxAge time.Duration) bool {
	ttlMillis, _ := toNumber(f.queue.argument(keyTTL))
	waitTime := time.Duration(ttlMillis) * time.Millisecond
	if expiry <= 2*waitTime { // too little margin for even one wait
		return true
	}

	// Even if the process cannot restart the expiry, a queue that outlasts maxAge (RETRY_MAX_AGE) is still used.
	// The alternative, waiting in the process, is a risk too:
	// each consumer timeout counts towards a message's delivery limit.
	return f.cannotRefresh() && expiry <= maxAge
}

// checkDurability warns of a queue that is not durable, or that is auto-delete.
func (f *dangerFinder) checkDurability(autoDeleteEffect string) {
	declarationKnown := f.queue.Arguments != nil
	if declarationKnown && !f.queue.Durable {
		f.warnOfDeclaration("durable", "as durable",
			"the queue "+f.queue.Name+" is not durable, so a broker restart loses all its messages")
	}

	if f.queue.AutoDelete {
		f.warnOfDeclaration("auto-delete", "without auto-delete",
			"the queue "+f.queue.Name+" is auto-delete: "+autoDeleteEffect)
	}
}

// warnOfDeclaration adds a danger that only declaring the queue again can remove.
// howToDeclare ends the remedy, for example "as durable".
func (f *dangerFinder) warnOfDeclaration(key, howToDeclare, what string) {
	f.found = append(f.found, Danger{
		Queue:  f.queue.Name,
		Key:    key,
		What:   what,
		Remedy: f.adviseRedeclaring() + remedy.Prose(howToDeclare),
	})
}

// checkExpiry warns if the broker deletes the queue when it is unused. contents names what would be lost.
func (f *dangerFinder) checkExpiry(contents string) {
	expiry, ok := f.queue.numberSetting(keyExpires)
	if !ok {
		return
	}

	effect := fmt.Sprintf("%s are deleted when no replica has been connected for %v", contents, expiry.duration())
	if f.cannotRefresh() {
		effect = fmt.Sprintf("%s are deleted after %v without a consumer, even while replicas run: "+
			"on this version of RabbitMQ, keeping the queue alive would use up a delivery limit", contents, expiry.duration())
	}
	f.warn(expiry, effect, f.adviseRemoving(expiry))
}

// cannotRefresh reports whether the process is known to be unable to restart the queue's expiry while the queue holds
// messages.
func (f *dangerFinder) cannotRefresh() bool {
	if f.queue.Type != broker.TypeQuorum || f.queue.version <= versionUnknown {
		return false
	}
	return f.limits.Refresh(f.queue.version) == RefreshIfEmpty
}

// warn adds a danger that forbids nothing.
func (f *dangerFinder) warn(cause setting, effect string, remedy remedy.Text) {
	f.found = append(f.found, f.newDanger(cause, effect, remedy))
}

// refuse adds a danger that forbids a use of the queue. meanwhile says what happens to the messages instead.
// If the rules are unchecked or guessed, it only warns: a wrong refusal could stop a sound setup permanently.
func (f *dangerFinder) refuse(danger Danger, use Use, meanwhile string) {
	// Even without the management API, a probe over AMQP can show that the dead-letter target is missing.
	provenByProbe := use == Rejecting && f.queue.TargetMissing
	checked := f.reading.mayStop(f.source) || provenByProbe
	if checked && !f.guessed {
		danger.Refused = use
		danger.What += ". " + meanwhile
	}

	f.found = append(f.found, danger)
}

// mayStop reports whether a reading can justify holding up a source queue with these limits. One that the operator has not
// asked for cannot if the queue can lose messages: the stop would lose more than it saves. That includes reject-publish,
// because publishers may not resend. r may be nil.
func (r *Reading) mayStop(source Limits) bool {
	canLose := source.drops() || source.hasLengthLimit
	return r != nil && (!r.unasked || !canLose)
}

// newDanger returns a danger whose text describes the setting that causes it, and then the effect.
func (f *dangerFinder) newDanger(cause setting, effect string, remedy remedy.Text) Danger {
	danger := Danger{
		Queue:  f.queue.Name,
		Key:    cause.key,
		What:   f.describeSetting(cause) + ": " + effect,
		Remedy: remedy,
	}
	if cause.policy != nil {
		danger.Policy = cause.policy.Name
	}
	return danger
}

// describeSetting names a setting's key and value, and its origin: a policy, an argument or the broker's default.
func (f *dangerFinder) describeSetting(s setting) string {
	queue := f.queue.Name
	argument := f.queue.argument(s.key)

	value := strconv.Quote(s.text)
	isNumber := len(f.queue.numberSources(s.key)) > 0 || s.key == keyDeliveryLimit // its default is a number too
	if isNumber {
		value = strconv.FormatInt(s.number, 10)
	}

	switch {
	case s.policy != nil && s.policy.matcher == nil && f.guessed: // the pattern could not be evaluated
		return fmt.Sprintf("%s sets %s %s, and its pattern may match the queue %s", s.policy.title(), s.key, value, queue)
	case s.policy != nil:
		return fmt.Sprintf("%s sets %s %s on the queue %s", s.policy.title(), s.key, value, queue)
	case argument == "": // %v would print nothing
		return fmt.Sprintf(`the queue %s was declared with x-%s ""`, queue, s.key)
	case argument != nil:
		return fmt.Sprintf("the queue %s was declared with x-%s %v", queue, s.key, argument)
	case f.reading == nil: // policies have not been read
		return fmt.Sprintf("the queue %s has the broker's default %s of %s, unless a policy changes it", queue, s.key, value)
	}
	return fmt.Sprintf("the queue %s has the broker's default %s of %s", queue, s.key, value)
}
