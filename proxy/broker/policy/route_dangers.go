package policy

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/output/remedy"
)

const (
	wouldDrop   = "the broker would drop what DEADLETTER_MODE=reject rejects"
	rejectsWait = "Dead letters wait"
	useOwnQueue = "set DEADLETTER_MODE=queue"
)

// checkDeadLettering finds the dangers to messages that the broker dead-letters from the source queue.
// It does so in both dead-letter modes, because other consumers can reject messages too.
func (f *dangerFinder) checkDeadLettering(cfg *config.Queue) {
	rejectMode := cfg.DeadLetterMode == config.DeadLetterByReject

	f.checkSourceLimits()
	if f.sparesRoutes(rejectMode) {
		return
	}

	f.checkRoutable(f.reading.certainKeys(f.queue.Name), rejectMode)
	f.checkCatchAll()
	f.checkFirstDeath(cfg)
	if rejectMode {
		f.checkRetryLoop()
	}

	// Check a queue behind the exchange only if the source queue relies on the exchange, or if that queue's own
	// dead-letter route is broken.
	for _, reached := range f.reading.traceAll(f.queue).destinations {
		hasBrokenRoute := reached.onward.gap != nil
		if f.reliesOnExchange(rejectMode) || hasBrokenRoute {
			f.checkDestination(reached, cfg)
		}
	}
}

// reliesOnExchange reports whether the source queue's dead-letter exchange gets messages without another consumer.
func (f *dangerFinder) reliesOnExchange(rejectMode bool) bool {
	_, hasTTL := f.queue.numberSetting(keyTTL)
	return hasTTL || f.queue.dropsOldest() || rejectMode
}

// sparesRoutes reports whether the routes of that exchange are left out. A target that AMQP shows to be missing never is.
func (f *dangerFinder) sparesRoutes(rejectMode bool) bool {
	return f.sparing && !f.reliesOnExchange(rejectMode) && !f.gapCanLose && !f.queue.TargetMissing
}

// checkSourceLimits warns of a TTL or a length limit on the source queue, unless the dead-letter exchange keeps the
// messages that expire or overflow.
func (f *dangerFinder) checkSourceLimits() {
	keys := f.reading.certainKeys(f.queue.Name)
	isLost := func(key string) bool { return !f.reading.routeOf(f.queue, key).mayStay }
	firstLost := slices.IndexFunc(keys, isLost)
	if firstLost < 0 {
		return
	}

	effectSuffix, remedyPrefix := f.explainNotKept(keys[firstLost])
	remedyPrefix = "if this loss is intended, nothing needs to change. Otherwise " + remedyPrefix

	if ttl, ok := f.queue.numberSetting(keyTTL); ok {
		effect := fmt.Sprintf("the broker deletes a message that waits for %v, even one whose work has begun", ttl.duration())
		f.warn(ttl, effect+effectSuffix, remedyPrefix+f.adviseRemoving(ttl))
	}

	for _, limit := range f.queue.dropHeadLimits() {
		const effect = "when the queue is full and a new message or a retry arrives, the broker deletes its oldest message"
		const refuseInstead = "set overflow to reject-publish, but only if every publisher uses confirms and resends " +
			"(a dead-letter exchange normally does not). Or "
		f.warn(limit, effect+effectSuffix, remedyPrefix+refuseInstead+f.adviseRemoving(limit))
	}
}

// explainNotKept returns two parts of a warning about a limit: why no queue keeps a dead letter with this routing key,
// and how to have it kept. The second part is empty or ends in "Or ", for the caller to append another remedy.
func (f *dangerFinder) explainNotKept(key string) (effectSuffix string, remedyPrefix remedy.Text) {
	effectSuffix = ", and no dead-letter exchange keeps it"
	remedyPrefix = remedy.Prose(f.adviseAddingExchange()) + ". Or "

	route := f.reading.routeOf(f.queue, key)
	switch {
	case route.returns:
		effectSuffix += ": " + f.describeCycle()
		remedyPrefix = ""
	case route.gap != nil: // an exchange has no destination for the key
		effectSuffix += fmt.Sprintf(" if its routing key is %q", key)
		remedyPrefix = remedy.Prose(f.adviseClosingGap(*route.gap, []string{route.gap.key})) + ". Or "
	case f.reading == nil: // policies have not been read
		effectSuffix += ", unless a policy sets one"
		remedyPrefix = "let rabbitonce read policies: `rabbitonce check` says how. If none sets one, " + remedyPrefix
	}
	return effectSuffix, remedyPrefix
}

// dropsAsCycle reports whether some dead letters reach no queue but the source queue. The broker drops such a message
// as a cycle, unless the message was rejected.
func (f *dangerFinder) dropsAsCycle() bool {
	return slices.ContainsFunc(f.reading.certainKeys(f.queue.Name), func(key string) bool {
		route := f.reading.routeOf(f.queue, key)
		return route.returns && !route.mayStay
	})
}

func (f *dangerFinder) describeCycle() string {
	return "the exchange leads back to " + f.queue.Name + ", and the broker drops such a message as a cycle"
}

// checkRoutable reports the places where the broker drops dead letters with one of these routing keys.
// Keys that the same exchange drops are reported together. rejectMode is true with DEADLETTER_MODE=reject.
func (f *dangerFinder) checkRoutable(keys []string, rejectMode bool) {
	var gaps []gap                       // one for each exchange
	droppedKeys := map[string][]string{} // by exchange
	for _, key := range keys {
		route := f.reading.routeOf(f.queue, key)
		if route.arrives != No {
			continue
		}
		if route.gap == nil { // no exchange is to blame: a cycle, or no dead-letter exchange at all
			f.reportNoRoute(route, rejectMode)
			continue
		}

		if droppedKeys[route.gap.exchange] == nil {
			gaps = append(gaps, *route.gap)
		}
		droppedKeys[route.gap.exchange] = appendUnique(droppedKeys[route.gap.exchange], route.gap.key)
	}

	for _, g := range gaps {
		f.reportGap(g, droppedKeys[g.exchange], rejectMode)
	}
}

// reportGap reports an exchange that drops dead letters with these routing keys. With DEADLETTER_MODE=reject the danger
// forbids rejecting; otherwise it is a warning.
func (f *dangerFinder) reportGap(gap gap, keys []string, rejectMode bool) {
	target, _ := f.queue.deadLetterTarget()
	targetRoutesNothing := gap.exchange == target.Exchange && gap.routesNothing()
	// With a dead-letter routing key (HasKey), all dead letters take the same route.
	affectsEveryMessage := target.HasKey || targetRoutesNothing

	dropsRetries := !affectsEveryMessage && slices.Contains(keys, f.queue.Name)

	cause := gap.describe(keys)
	if affectsEveryMessage {
		cause = "that leads to no queue, because " + cause
	} else if dropsRetries {
		cause = describeReturnKey(f.queue.Name) + ", and " + cause
	}

	effect := "the broker drops such a message if it expires, exceeds a limit or is rejected by another consumer"
	if rejectMode {
		effect = wouldDrop
	}

	danger := f.newDanger(f.queue.exchangeSetting(), cause+", so "+effect, remedy.Prose(f.adviseClosingGap(gap, keys)))
	danger.dropsRetries = dropsRetries
	if !rejectMode {
		f.found = append(f.found, danger)
		return
	}
	f.refuse(danger, Rejecting, "Such dead letters wait, unless rabbitonce can publish them with their original key")
}

// reportNoRoute reports a route that reaches no other queue although no binding is missing: the route is a cycle, or
// there is no dead-letter exchange. With DEADLETTER_MODE=reject the danger forbids rejecting.
func (f *dangerFinder) reportNoRoute(route route, rejectMode bool) {
	exchange, hasExchange := f.queue.textSetting(keyExchange)
	if !rejectMode {
		// The checks of the queue's limits warn of a missing exchange, or of a route back to the source queue.
		if hasExchange && !route.returns {
			f.warn(exchange, "that leads to no queue, so the broker drops what it dead-letters", remedy.Prose(f.adviseAddingExchange()))
		}
		return
	}

	var danger Danger
	switch {
	case route.returns:
		effect := "that leads straight back to " + f.queue.Name +
			", so a rejected message would be sent again at once, without end"
		danger = f.newDanger(exchange, effect, useOwnQueue)
	case !hasExchange:
		danger = f.noExchangeDanger()
	default:
		remedy := useOwnQueue + ", or " + remedy.Prose(f.adviseAddingExchange())
		danger = f.newDanger(exchange, "that leads to no queue, so "+wouldDrop, remedy)
	}
	f.refuse(danger, Rejecting, rejectsWait)
}

// noExchangeDanger returns the danger of DEADLETTER_MODE=reject on a queue without a dead-letter exchange.
func (f *dangerFinder) noExchangeDanger() Danger {
	danger := Danger{
		Queue:  f.queue.Name,
		Key:    keyExchange,
		What:   "the queue " + f.queue.Name + " has no " + keyExchange,
		Remedy: useOwnQueue + ", or " + remedy.Prose(f.adviseAddingExchange()),
	}
	if f.queue.policy != nil {
		danger.Policy = f.queue.policy.Name
		danger.What += " in " + f.queue.policy.title()
	}
	danger.What += ", so " + wouldDrop

	// Point out each policy that would set the exchange, but that the broker skips for this type of queue.
	unsupported := unsupportedKeys(f.queue.Type, f.queue.version)
	for _, policy := range f.reading.policies {
		wouldSetExchange := policy.has(keyExchange) && policy.matcher != nil && policy.matcher.MatchString(f.queue.Name)
		firstUnsupported := slices.IndexFunc(unsupported, policy.has)
		if wouldSetExchange && firstUnsupported >= 0 {
			danger.Remedy += remedy.Sprintf(". A %s queue skips all of %s, because it has %s",
				f.queue.Type, policy.title(), unsupported[firstUnsupported])
		}
	}
	return danger
}

// unreadExchangeDanger returns the danger of DEADLETTER_MODE=reject before the first reading.
func unreadExchangeDanger(queue string) Danger {
	return Danger{
		Queue:   queue,
		Key:     keyExchange,
		Refused: Rejecting,
		What: "policies have not been read yet, and no argument of the queue " + queue + " is known to name a " + keyExchange +
			". Without one, " + wouldDrop + ". " + rejectsWait,
		Remedy: "make the management API at RABBITMQ_MANAGEMENT_URL answer, or " + useOwnQueue,
	}
}

// checkRetryLoop warns of a dead-letter exchange that returns rejected messages through a delay queue.
func (f *dangerFinder) checkRetryLoop() {
	for _, key := range f.reading.likelyKeys(f.queue) {
		route := f.reading.routeOf(f.queue, key)
		if route.returns && route.arrives != No {
			effect := "that leads back to " + f.queue.Name + ", so the service gets a rejected message again and again"
			f.warn(f.queue.exchangeSetting(), effect, useOwnQueue)
			return
		}
	}
}

// checkDestination finds the dangers of a queue behind the source queue's dead-letter exchange.
func (f *dangerFinder) checkDestination(reached destination, cfg *config.Queue) {
	destinationFinder := &dangerFinder{
		queue:   reached.queue,
		role:    roleDestination,
		reading: f.reading,
		vhost:   f.vhost,
		guessed: reached.guessed,
	}
	destinationFinder.checkRefusedDeadLetters(reached)

	// checkDeadLetterQueue finds the other dangers of DEADLETTER_QUEUE.
	if reached.queue.Name != cfg.DeadLetterQueue {
		destinationFinder.checkDestinationExpiry()

		if reached.onward.arrives == No { // no further queue gets what this queue removes
			destinationFinder.checkDestinationTTL(reached.onward.gap, f)
			const noMitigation = ""
			destinationFinder.checkDeadLetterOverflow(noMitigation)
		}
	}

	f.found = append(f.found, destinationFinder.found...)
}

// checkRefusedDeadLetters warns of each length limit at which a destination refuses dead letters, unless the sender
// keeps them or the destination passes them on.
func (f *dangerFinder) checkRefusedDeadLetters(reached destination) {
	overflow, _ := f.queue.textSetting(keyOverflow)
	passesRefusedOn := overflow.text == "reject-publish-dlx" && reached.onward.arrives != No
	if !f.queue.refusesWhenFull() || reached.atLeastOnce || passesRefusedOn {
		return
	}

	for _, limit := range f.queue.lengthLimits() {
		f.warn(limit, "the broker drops a dead letter that the full queue refuses", f.adviseRemoving(limit))
	}
}

// checkDestinationExpiry warns if the broker deletes a destination that has no consumer.
func (f *dangerFinder) checkDestinationExpiry() {
	if expiry, ok := f.queue.numberSetting(keyExpires); ok {
		effect := fmt.Sprintf("the queue and its dead letters are deleted after %v without a consumer", expiry.duration())
		f.warn(expiry, effect, f.adviseRemoving(expiry))
	}
}

// checkDestinationTTL warns of a TTL on a destination whose expired messages reach no other queue.
// gap is the exchange that drops them, or nil. source is the finder of the source queue.
func (f *dangerFinder) checkDestinationTTL(gap *gap, source *dangerFinder) {
	ttl, hasTTL := f.queue.numberSetting(keyTTL)
	if !hasTTL || gap == nil {
		f.checkDeadLetterTTL() // the general warning, if there is a TTL
		return
	}

	// Advise closing the gap, not removing the TTL: without its TTL, a delay queue would keep every retry for ever.
	keys := []string{gap.key}
	remedy := remedy.Prose(source.adviseClosingGap(*gap, keys))

	alreadyAdvised := slices.ContainsFunc(source.found, func(earlier Danger) bool { return earlier.Remedy == remedy })
	if !alreadyAdvised {
		effect := fmt.Sprintf("dead letters are dropped after %v, because %s", ttl.duration(), gap.describe(keys))
		f.warn(ttl, effect, remedy)
	}
}

// routesNothing reports whether the exchange drops every message, whatever its routing key.
func (g gap) routesNothing() bool { return g.missing || g.unbound }

// describe says why the exchange drops messages with these routing keys.
func (g gap) describe(keys []string) string {
	switch {
	case g.exchange == defaultExchange:
		return "the default exchange finds no queue named " + quoteAll(keys, " or ")
	case g.missing:
		return "the exchange " + g.exchange + " does not exist"
	case g.unbound:
		return "the exchange " + g.exchange + " has no binding"
	}
	return "the exchange " + g.exchange + " has no binding for " + quoteAll(keys, " or ")
}

// adviseClosingGap returns the advice that gives these routing keys a destination, ordinarily by new bindings.
// Such bindings divert no message from another queue, because the exchange drops these keys at present.
func (f *dangerFinder) adviseClosingGap(gap gap, keys []string) string {
	target, _ := f.queue.deadLetterTarget()
	if target.isQueueNamedByMessage() {
		return "set " + keyRoutingKey + " to the name of a queue for dead letters, " + f.inOwnPolicy()
	}
	if gap.exchange == defaultExchange {
		return "create the queue " + quoteAll(keys, " and ") + ", or correct " + keyRoutingKey
	}

	withKeys := "with the routing key " + quoteAll(keys, ", and with ")
	remedy := "declare the exchange and bind a queue to it " + withKeys
	if !gap.missing {
		remedy = fmt.Sprintf("bind %s to the exchange %s %s, and keep its other bindings",
			f.usualDestination(gap.exchange), gap.exchange, withKeys)
	}

	// Without a dead-letter routing key, each message keeps its own key, and we may not know all of those.
	if gap.routesNothing() && !target.HasKey {
		remedy += ". Bind the queue with every other key that publishers use, too"
	}
	return remedy
}

// usualDestination names where an exchange sends the source queue's other dead letters.
func (f *dangerFinder) usualDestination(exchange string) string {
	followed := bindingsStartingAt(exchange, f.reading.traceAll(f.queue).followed)
	followed = slices.DeleteFunc(followed, f.leadsStraightBack)
	if len(followed) == 0 {
		return "the queue for these dead letters"
	}
	return f.nameDestinations(followed)
}

// leadsStraightBack reports whether a binding leads from the dead-letter exchange directly to the source queue.
func (f *dangerFinder) leadsStraightBack(b binding) bool {
	target, _ := f.queue.deadLetterTarget()
	return b.Source == target.Exchange && b.leadsToQueue(f.queue.Name)
}

// bindingsStartingAt returns those of the bindings that start at the exchange.
func bindingsStartingAt(exchange string, bindings []binding) []binding {
	return slices.DeleteFunc(slices.Clone(bindings), func(b binding) bool { return b.Source != exchange })
}

// nameDestinations lists the bindings' destinations for a sentence. If the source queue is among them, it names only
// that queue: a retry belongs there, and not with other subscribers.
func (f *dangerFinder) nameDestinations(bindings []binding) string {
	var names []string
	for _, b := range bindings {
		name := "the " + b.DestinationType + " " + b.Destination
		if b.leadsToQueue(f.queue.Name) {
			return name
		}
		names = appendUnique(names, name)
	}
	return strings.Join(names, " or ")
}

// adviseAddingExchange returns the remedy for a queue without a dead-letter exchange.
func (f *dangerFinder) adviseAddingExchange() string {
	return fmt.Sprintf("give the queue a dead-letter exchange whose bound queue gets the publishers' routing keys "+
		"and the routing key %q, "+
		"as with a fanout exchange. Set it %s", f.queue.Name, f.inOwnPolicy())
}

// inOwnPolicy returns the advice to put a new key into a policy for this queue alone. In a shared policy, the key would
// redirect the dead letters of other queues.
func (f *dangerFinder) inOwnPolicy() string {
	return "in a policy for " + broker.Pattern([]string{f.queue.Name}) +
		" that keeps the keys of the queue's present policy and has a higher priority"
}

func quoteAll(keys []string, separator string) string {
	quoted := make([]string, len(keys))
	for i, key := range keys {
		quoted[i] = strconv.Quote(key)
	}
	return strings.Join(quoted, separator)
}
