package policy

import (
	"cmp"
	"slices"
	"time"
)

// longestDelay tells a delay queue, which only passes a dead letter on, from a queue that keeps it for someone to look at.
const longestDelay = time.Hour

// Answer is yes, no or unknown.
type Answer int8

// The answers, from worst to best.
const (
	No Answer = iota - 1
	Unknown
	Yes
)

func (a Answer) String() string { return [...]string{"no", "unknown", "yes"}[a-No] }

// route is what becomes of a message that the broker dead-letters (https://www.rabbitmq.com/docs/dlx).
type route struct {
	arrives Answer // in a queue that keeps it, or back in the source queue after a delay
	mayStay bool   // in a queue other than the source. Only that keeps an expired message: the broker drops it on a cycle
	returns bool   // to the source queue
	gap     *gap   // where the broker drops it, if it does not arrive; nil for a cycle, or without a dead-letter exchange
}

// gap is an exchange that has no destination for a routing key.
type gap struct {
	exchange string
	key      string
	missing  bool // the exchange does not exist
	unbound  bool // it has no binding at all
}

func unknownRoute() route { return route{arrives: Unknown, mayStay: true} }

// plus is the route of a message that takes both routes.
func (r route) plus(other route) route {
	return route{
		arrives: max(r.arrives, other.arrives),
		mayStay: r.mayStay || other.mayStay,
		returns: r.returns || other.returns,
		gap:     cmp.Or(r.gap, other.gap),
	}
}

// worstRoute is the route of a message under the worst of the rules that may be in force. A guess never yields No.
func worstRoute(possible []rules, guessed bool, under func(rules) route) route {
	worst := route{arrives: Yes, mayStay: true}
	for _, one := range possible {
		r := under(one)
		worst.arrives = min(worst.arrives, r.arrives)
		worst.mayStay = worst.mayStay && r.mayStay
		worst.returns = worst.returns || r.returns
		worst.gap = cmp.Or(worst.gap, r.gap)
	}
	if guessed {
		worst.arrives = max(worst.arrives, Unknown)
	}
	return worst
}

// destination is a queue that dead letters reach.
type destination struct {
	rules
	guessed   bool
	confirmed bool  // the sender keeps a dead letter that this queue refuses
	onward    route // of what this queue dead-letters itself
}

// hop is a message's arrival at an exchange.
type hop struct {
	sender   string // the queue that has dead-lettered it
	exchange string
	key      string
}

// tracer follows the dead letters of one source queue through a reading, and notes what they pass.
type tracer struct {
	reading *Reading
	source  rules
	visited map[hop]route
	path    []string // the queues that the message has passed since the source

	destinations    []destination
	followed        []binding
	unreadExchanges []string
	unreadQueues    []string
}

// routeOf returns the route of a dead letter that had this routing key in the source queue.
func (r *Reading) routeOf(source rules, key string) route {
	t := tracer{reading: r, source: source}
	return t.trace(key)
}

// traceAll follows every key that the source queue's messages are likely to have.
func (r *Reading) traceAll(source rules) *tracer {
	t := &tracer{reading: r, source: source}
	for _, key := range r.likelyKeys(source) {
		t.trace(key)
	}
	return t
}

func (t *tracer) trace(key string) route {
	if t.reading != nil {
		t.visited = map[hop]route{}
		return t.fromQueue(t.source, key)
	}

	target, named := t.source.deadLetterTarget()
	if t.source.TargetMissing {
		return route{arrives: No, gap: &gap{exchange: target.Exchange, key: target.keyFor(key), missing: target.Exchange != ""}}
	}
	return route{arrives: Unknown, mayStay: named}
}

func (t *tracer) fromQueue(sender rules, key string) route {
	target, ok := sender.deadLetterTarget()
	if !ok {
		return route{arrives: No}
	}
	return t.toExchange(sender, target.Exchange, target.keyFor(key))
}

func (t *tracer) toExchange(sender rules, name, key string) route {
	at := hop{sender: sender.Name, exchange: name, key: key}
	if known, ok := t.visited[at]; ok {
		return known
	}

	t.visited[at] = route{arrives: No} // a cycle adds no destination
	if name == "" {
		t.visited[at] = t.byQueueName(sender, key)
	} else {
		t.visited[at] = t.byBindings(sender, name, key)
	}
	return t.visited[at]
}

// byQueueName routes as the default exchange does.
func (t *tracer) byQueueName(sender rules, key string) route {
	switch t.reading.queueExists(t.source.Name, key) {
	case Yes:
		return t.toQueue(sender, key, key)
	case No:
		return route{arrives: No, gap: &gap{key: key}}
	default:
		t.needQueue(key)
		return unknownRoute()
	}
}

func (t *tracer) byBindings(sender rules, name, key string) route {
	bindings, asked := t.reading.bindingsFrom[name]
	if !asked {
		t.unreadExchanges = appendNew(t.unreadExchanges, name)
	}
	if bindings == nil {
		return unknownRoute()
	}

	e := t.reading.exchanges[name]
	if !e.routesByKey() && len(bindings) > 0 {
		return t.byUnknownRule(sender, name, key)
	}

	all := route{arrives: No}
	matched := false
	for _, b := range bindings {
		if e.matches(b, key) {
			matched = true
			all = all.plus(t.along(sender, b, key))
		}
	}
	if matched { // the broker then ignores the alternate exchange, even if no queue follows
		return all
	}
	return t.unmatched(sender, name, key)
}

// byUnknownRule is for an exchange that routes by headers, or by a plugin's rule. If it has only one destination, the message
// goes there or nowhere.
func (t *tracer) byUnknownRule(sender rules, name, key string) route {
	bindings := t.reading.bindingsFrom[name]
	first := bindings[0]
	several := slices.ContainsFunc(bindings, func(b binding) bool { return !b.hasSameDestination(first) })
	alternate, certain := t.reading.alternateOf(name)
	if several || alternate != "" || !certain {
		return unknownRoute()
	}

	r := t.along(sender, first, key)
	r.arrives = min(r.arrives, Unknown)
	if r.gap == nil { // a plugin may delay a return to the source queue
		r.arrives = Unknown
	}
	return r
}

// unmatched is the route of a message that matches no binding of the exchange.
func (t *tracer) unmatched(sender rules, name, key string) route {
	_, listed := t.reading.exchanges[name]
	here := &gap{
		exchange: name,
		key:      key,
		missing:  t.reading.exchanges != nil && !listed,
		unbound:  len(t.reading.bindingsFrom[name]) == 0,
	}
	if here.missing {
		return route{arrives: No, gap: here}
	}

	alternate, certain := t.reading.alternateOf(name)
	if !certain {
		return unknownRoute()
	}
	if alternate == "" {
		return route{arrives: No, gap: here}
	}

	r := t.toExchange(sender, alternate, key)
	if r.arrives == No && !here.unbound { // the new binding belongs beside the others
		r.gap = here
	}
	return r
}

func (t *tracer) along(sender rules, b binding, key string) route {
	t.followed = append(t.followed, b)
	if b.leadsToExchange() {
		return t.toExchange(sender, b.Destination, key)
	}
	return t.toQueue(sender, b.Destination, key)
}

func (t *tracer) toQueue(sender rules, name, key string) route {
	switch {
	case name == t.source.Name && len(t.path) == 0: // it would be delivered again at once, without end
		return route{arrives: No, returns: true}
	case name == t.source.Name:
		return route{arrives: Yes, returns: true}
	case slices.Contains(t.path, name):
		return route{arrives: No}
	}

	t.needQueue(name)
	t.path = append(t.path, name)
	defer func() { t.path = t.path[:len(t.path)-1] }()

	possible, guessed := t.reading.rulesOf(Declared{Name: name}, t.source.version)
	return worstRoute(possible, guessed, func(one rules) route {
		return t.throughQueue(destination{rules: one, guessed: guessed, confirmed: sender.deadLettersAtLeastOnce()}, key)
	})
}

// throughQueue follows a message onward if the queue's TTL moves it.
func (t *tracer) throughQueue(d destination, key string) route {
	ttl, expires := d.lowest(keyTTL)
	d.onward = route{arrives: No}
	if expires || len(d.lengthLimits()) > 0 {
		d.onward = t.fromQueue(d.rules, key)
	}
	t.destinations = append(t.destinations, d)

	brokenDelay := d.onward.gap != nil && ttl.duration() < longestDelay
	if expires && (d.onward.arrives != No || brokenDelay) {
		return d.onward
	}
	return route{arrives: Yes, mayStay: true}
}

func (t *tracer) needQueue(name string) {
	if _, asked := t.reading.exists[name]; !asked {
		t.unreadQueues = appendNew(t.unreadQueues, name)
	}
}
