package policy

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/config"
)

const (
	wouldDrop   = "the broker would drop what DEADLETTER_MODE=reject rejects"
	rejectsWait = "Dead letters wait"
	useOwnQueue = "set DEADLETTER_MODE=queue"
)

// deadLettering finds the dangers to what the broker dead-letters from the source queue. It does so in both dead-letter modes,
// because other consumers reject too.
func (f *finder) deadLettering(q *config.Queue) {
	rejects := q.DeadLetterMode == config.DeadLetterByReject
	f.sourceLimits()
	f.unroutable(f.reading.certainKeys(f.Name), rejects)
	f.catchAll()
	f.firstDeath(q)
	if rejects {
		f.retryLoop()
	}

	_, hasTTL := f.lowest(keyTTL)
	reliedOn := hasTTL || len(f.dropsOldest()) > 0 || rejects
	for _, d := range f.reading.traceAll(f.rules).destinations {
		if reliedOn || d.onward.gap != nil {
			f.destination(d, d.Name == q.DeadLetterQueue)
		}
	}
}

// sourceLimits warns of a TTL or a length limit whose messages the dead-letter exchange does not keep.
func (f *finder) sourceLimits() {
	keys := f.reading.certainKeys(f.Name)
	lost := slices.IndexFunc(keys, func(key string) bool { return !f.reading.routeOf(f.rules, key).mayStay })
	if lost < 0 {
		return
	}

	unkept := ", and no dead-letter exchange keeps it"
	keepOr := f.addExchange() + ". Or "
	switch r := f.reading.routeOf(f.rules, keys[lost]); {
	case r.returns:
		unkept += ": " + f.cycle()
		keepOr = ""
	case r.gap != nil:
		unkept += fmt.Sprintf(" if its routing key is %q", keys[lost])
		keepOr = f.closeGap(*r.gap, []string{r.gap.key}) + ". Or "
	case f.reading == nil:
		unkept += ", unless a policy sets one"
		keepOr = "set RABBITMQ_MANAGEMENT_URL to have that checked. If there is none, " + keepOr
	}

	if s, ok := f.lowest(keyTTL); ok {
		effect := fmt.Sprintf("the broker deletes a message that waits for %v, even one whose work has begun", s.duration())
		f.warn(s, effect+unkept, keepOr+f.remove(s))
	}
	for _, s := range f.dropsOldest() {
		f.warn(s, "when the queue is full, the broker deletes its oldest message"+unkept+overflowCaution, keepOr+f.remove(s))
	}
}

// dropsAsCycle reports whether some dead letters reach no queue but the source. Only rejected ones survive that.
func (f *finder) dropsAsCycle() bool {
	return slices.ContainsFunc(f.reading.certainKeys(f.Name), func(key string) bool {
		r := f.reading.routeOf(f.rules, key)
		return r.returns && !r.mayStay
	})
}

func (f *finder) cycle() string {
	return "the exchange leads back to " + f.Name + ", and the broker drops such a message as a cycle"
}

// unroutable reports each exchange that drops dead letters with one of these routing keys.
func (f *finder) unroutable(keys []string, rejects bool) {
	var gaps []gap                   // one for each exchange
	dropped := map[string][]string{} // the keys, by exchange
	for _, key := range keys {
		r := f.reading.routeOf(f.rules, key)
		if r.arrives != No {
			continue
		}
		if r.gap == nil {
			f.noRoute(r, rejects)
			continue
		}

		if dropped[r.gap.exchange] == nil {
			gaps = append(gaps, *r.gap)
		}
		dropped[r.gap.exchange] = appendNew(dropped[r.gap.exchange], r.gap.key)
	}

	for _, g := range gaps {
		f.reportGap(g, dropped[g.exchange], rejects)
	}
}

func (f *finder) reportGap(g gap, keys []string, rejects bool) {
	s, _ := f.word(keyExchange)
	target, _ := f.deadLetterTarget()
	everyKey := target.HasKey || g.exchange == target.Exchange && (g.missing || g.unbound)

	cause := g.describe(keys)
	if everyKey {
		cause = "that leads to no queue, because " + cause
	} else if slices.Contains(keys, f.Name) {
		cause = returnsAs(f.Name) + ", and " + cause
	}

	remedy := f.closeGap(g, keys)
	if !rejects {
		f.warn(s, cause+", so the broker drops such a message if it expires, exceeds a limit or is rejected by another consumer", remedy)
		return
	}

	d := f.danger(s, cause+", so "+wouldDrop, remedy)
	f.addRefused(d, Rejecting, "Such dead letters wait, unless rabbitonce can publish them with their original key")
}

// noRoute reports a route that lacks no binding, and still reaches no other queue.
func (f *finder) noRoute(r route, rejects bool) {
	s, named := f.word(keyExchange)
	if named && !r.returns && !rejects {
		f.warn(s, "that leads to no queue, so the broker drops what it dead-letters", f.addExchange())
	}
	if !rejects {
		return
	}

	d := f.danger(s, "that leads to no queue, so "+wouldDrop, useOwnQueue+", or "+f.addExchange())
	switch {
	case r.returns:
		d = f.danger(s, "that leads straight back to "+f.Name+", so a rejected message would be sent again at once, without end", useOwnQueue)
	case !named:
		d = f.noExchange()
	}
	f.addRefused(d, Rejecting, rejectsWait)
}

func (f *finder) noExchange() Danger {
	d := Danger{
		Queue:  f.Name,
		Key:    keyExchange,
		What:   "the queue " + f.Name + " has no " + keyExchange,
		Remedy: useOwnQueue + ", or " + f.addExchange(),
	}
	if f.policy != nil {
		d.Policy = f.policy.Name
		d.What += " in " + f.policy.title()
	}
	d.What += ", so " + wouldDrop

	foreign := foreignKeys(f.Type, f.version)
	for _, p := range f.reading.policies {
		skipped := slices.IndexFunc(foreign, p.has)
		if skipped >= 0 && p.has(keyExchange) && p.matcher != nil && p.matcher.MatchString(f.Name) {
			d.Remedy += fmt.Sprintf(". A %s queue skips all of %s, because it has %s", f.Type, p.title(), foreign[skipped])
		}
	}
	return d
}

// unreadExchange is the danger of reject mode before the first reading.
func unreadExchange(queue string) Danger {
	return Danger{
		Queue:   queue,
		Key:     keyExchange,
		Refused: Rejecting,
		What: "policies have not been read yet, and no argument of the queue " + queue + " is known to name a " + keyExchange +
			". Without one, " + wouldDrop + ". " + rejectsWait,
		Remedy: "make the management API at RABBITMQ_MANAGEMENT_URL answer, or " + useOwnQueue,
	}
}

// retryLoop warns of a dead-letter exchange that returns rejected messages through a delay queue.
func (f *finder) retryLoop() {
	for _, key := range f.reading.likelyKeys(f.rules) {
		if r := f.reading.routeOf(f.rules, key); r.returns && r.arrives != No {
			s, _ := f.word(keyExchange)
			f.warn(s, "that leads back to "+f.Name+", so the service gets a rejected message again and again", useOwnQueue)
			return
		}
	}
}

// destination finds the dangers of a queue behind the dead-letter exchange. ours is true for DEADLETTER_QUEUE, whose other
// dangers are found anyway.
func (f *finder) destination(d destination, ours bool) {
	there := finder{rules: d.rules, role: roleDestination, reading: f.reading, vhost: f.vhost, guessed: d.guessed}
	defer func() { f.found = append(f.found, there.found...) }()

	passesOn := d.onward.arrives != No
	overflow, _ := d.word(keyOverflow)
	passesRefusedOn := passesOn && overflow.text == "reject-publish-dlx"
	if d.refusesWhenFull() && !d.confirmed && !passesRefusedOn {
		for _, s := range d.lengthLimits() {
			there.warn(s, "the broker drops a dead letter that the full queue refuses", there.remove(s))
		}
	}
	if s, ok := d.lowest(keyExpires); ok && !ours {
		there.warn(s, fmt.Sprintf("the queue and its dead letters are deleted after %v without a consumer", s.duration()), there.remove(s))
	}
	if ours || passesOn {
		return
	}

	ttl, expires := d.lowest(keyTTL)
	if g := d.onward.gap; expires && g != nil { // without its TTL, a delay queue would keep every retry for good
		keys := []string{g.key}
		remedy := f.closeGap(*g, keys)
		alreadyNamed := slices.ContainsFunc(f.found, func(earlier Danger) bool { return earlier.Remedy == remedy })
		if !alreadyNamed {
			there.warn(ttl, fmt.Sprintf("dead letters are dropped after %v, because %s", ttl.duration(), g.describe(keys)), remedy)
		}
	} else {
		there.expiresDeadLetters()
	}
	there.displacesDeadLetters("")
}

func (g gap) describe(keys []string) string {
	switch {
	case g.exchange == "":
		return "the default exchange finds no queue named " + quoteAll(keys, " or ")
	case g.missing:
		return "the exchange " + g.exchange + " does not exist"
	case g.unbound:
		return "the exchange " + g.exchange + " has no binding"
	}
	return "the exchange " + g.exchange + " has no binding for " + quoteAll(keys, " or ")
}

// closeGap names the bindings to add. They take no message from any queue, because the exchange drops these keys at present.
func (f *finder) closeGap(g gap, keys []string) string {
	withKeys := "with the routing key " + quoteAll(keys, ", and with ")
	target, _ := f.deadLetterTarget()
	switch {
	case target == Target{}:
		return "set " + keyRoutingKey + " to the name of a queue for dead letters, " + f.inOwnPolicy()
	case g.exchange == "":
		return "create the queue " + quoteAll(keys, " and ") + ", or correct " + keyRoutingKey
	}

	remedy := "declare the exchange and bind a queue to it " + withKeys
	if !g.missing {
		remedy = fmt.Sprintf("bind %s to the exchange %s %s, and keep its other bindings", f.usualDestination(g.exchange), g.exchange, withKeys)
	}
	if (g.missing || g.unbound) && !target.HasKey {
		remedy += ". Bind the queue with every other key that publishers use, too"
	}
	return remedy
}

// usualDestination names where an exchange sends the source queue's other dead letters.
func (f *finder) usualDestination(exchange string) string {
	followed := leaving(exchange, f.reading.traceAll(f.rules).followed)
	followed = slices.DeleteFunc(followed, f.leadsStraightBack)
	if len(followed) == 0 {
		return "the queue for these dead letters"
	}
	return f.nameDestinations(followed)
}

func (f *finder) leadsStraightBack(b binding) bool {
	target, _ := f.deadLetterTarget()
	return b.Source == target.Exchange && b.leadsToQueue(f.Name)
}

// leaving returns those of the bindings that start at the exchange.
func leaving(exchange string, bindings []binding) []binding {
	return slices.DeleteFunc(slices.Clone(bindings), func(b binding) bool { return b.Source != exchange })
}

// nameDestinations names only the source queue if it is among them: a retry belongs there, and not with other subscribers.
func (f *finder) nameDestinations(bindings []binding) string {
	var names []string
	for _, b := range bindings {
		name := "the " + b.DestinationType + " " + b.Destination
		if b.leadsToQueue(f.Name) {
			return name
		}
		names = appendNew(names, name)
	}
	return strings.Join(names, " or ")
}

// addExchange is the remedy for a queue without a dead-letter exchange.
func (f *finder) addExchange() string {
	return fmt.Sprintf("give the queue a dead-letter exchange whose bound queue gets the publishers' routing keys and the routing key %q, "+
		"as with a fanout exchange. Set it %s", f.Name, f.inOwnPolicy())
}

// inOwnPolicy says where a new key goes. In a shared policy, it would redirect the dead letters of other queues.
func (f *finder) inOwnPolicy() string {
	return "in a policy for " + broker.Pattern([]string{f.Name}) + " that keeps the keys of the queue's present policy and has a higher priority"
}

func quoteAll(keys []string, separator string) string {
	quoted := make([]string, len(keys))
	for i, key := range keys {
		quoted[i] = strconv.Quote(key)
	}
	return strings.Join(quoted, separator)
}
