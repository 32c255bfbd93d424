package policy

import (
	"fmt"
	"strconv"
	"time"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/config"
)

// role is what a queue is to the process.
type role uint8

const (
	roleSource role = iota
	roleWait
	roleDeadLetters // DEADLETTER_QUEUE
	roleDestination // a queue behind the source queue's dead-letter exchange
)

// overflowCaution follows the danger of a length limit, whose obvious cure loses messages in another way.
const overflowCaution = ". Setting overflow to reject-publish helps only if every publisher uses confirms and resends, " +
	"which a dead-letter exchange normally does not"

// finder collects the dangers of one queue under one set of rules. The table in docs/policies.md lists them.
type finder struct {
	rules
	role    role
	limits  Limits
	reading *Reading
	vhost   string
	guessed bool // it is not known whether the policies apply
	found   []Danger
}

func (f *finder) source(q *config.Queue) {
	f.flags("the queue, its bindings and its messages are deleted when the last replica stops or loses the broker")
	if f.AutoDelete && q.Ordering.Enabled() && f.Arguments["x-single-active-consumer"] != true {
		f.warnOfDeclaration("single-active-consumer", "with x-single-active-consumer",
			"the consumer timeout deletes this ordered queue, and a long pause or a lack of memory for a body can change its order")
	}
	f.deadLettering(q)
	f.expiry("the queue, its bindings and its messages")
	f.sourceDeliveryLimit(q.Ordering.Enabled())
	if s, ok := f.word(keyDelayedRetry); ok && s.text != "disabled" && f.Type == broker.TypeQuorum && q.Ordering.Enabled() {
		f.refuse(Ordering, s, "later messages overtake a returned one, which breaks ORDERING", "The queue is not processed", f.remove(s))
	}
	if s, ok := f.lowest(keyConsumerTimeout); ok && s.duration() < 2*config.LongestHold {
		if q.Ordering.Enabled() || s.duration() < 2*q.Forward.Timeout { // otherwise a wait queue takes the message in time
			f.warn(s, fmt.Sprintf("the broker takes back a message that is held for %v, which a slow request or a wait under ORDERING "+
				"can exceed", s.duration()), f.remove(s))
		}
	}
}

func (f *finder) sourceDeliveryLimit(ordered bool) {
	switch s, ok := f.deliveryLimit(); {
	case !ok:
	case ordered: // it cannot escape the limit through a wait queue, and a closed channel counts in every version
		f.warn(s, "with ORDERING, each restart, crash, lost connection and lack of memory for a body returns all held messages, "+
			"until the broker drops or dead-letters them", f.liftDeliveryLimit(s))
	case f.dropsAsCycle():
		f.warn(s, fmt.Sprintf("no dead-letter exchange keeps a message that is returned more than %d time(s): %s", s.number, f.cycle()),
			f.liftDeliveryLimit(s))
	case s.number < broker.ArrivalLimit:
		f.warn(s, fmt.Sprintf("the broker drops or dead-letters a message that is returned more than %d time(s), "+
			"as by a crash or a lost connection", s.number), f.raiseDeliveryLimit(s))
	}
}

func (f *finder) deadLetterQueue() {
	f.flags("the queue and its dead letters are deleted when its last consumer ends")
	f.expiresDeadLetters()
	if f.limits.Checked && !f.guessed {
		f.displacesDeadLetters(". rabbitonce holds letters back while the queue seems full, but cannot be sure to be in time")
	} else {
		f.displacesDeadLetters("")
	}
	f.expiry("the queue and its dead letters")
	if s, ok := f.deliveryLimit(); ok && (f.limits.Checked || f.Arguments["x-"+keyDeliveryLimit] != nil) {
		f.warn(s, fmt.Sprintf("the broker deletes a dead letter that is returned more than %d time(s), "+
			"as by viewing it in the management UI or by an interrupted redrive", s.number), f.liftDeliveryLimit(s))
	}
}

func (f *finder) expiresDeadLetters() {
	s, ok := f.lowest(keyTTL)
	if !ok {
		return
	}

	remedy := f.remove(s)
	if _, passesOn := f.deadLetterTarget(); passesOn && f.role == roleDeadLetters { // where to is not read
		if s.from != nil && s.from.isOnlyFor(f.Name) {
			remedy = "remove the key from the policy"
		}
		remedy = "keep the TTL if the queue is meant to pass them on to its own dead-letter exchange. Otherwise " + remedy
	}
	f.warn(s, fmt.Sprintf("dead letters are kept for only %v", s.duration()), remedy)
}

func (f *finder) displacesDeadLetters(whenFull string) {
	for _, s := range f.dropsOldest() {
		f.warn(s, "a dead letter that arrives in the full queue deletes the oldest"+whenFull+overflowCaution, f.remove(s))
	}
}

// waitQueue refuses a queue that cannot be kept alive only if its expiry is shorter than maxAge. A message that waits in the
// process is in danger too: each consumer timeout counts towards its delivery limit.
func (f *finder) waitQueue(maxAge time.Duration) {
	const meanwhile = "Messages wait in the process instead"
	if s, _ := f.word(keyOverflow); !f.refusesWhenFull() { // at-least-once dead-lettering needs it
		f.refuse(Publishing, s, "the broker deletes a waiting message if the source queue does not take it back", meanwhile,
			f.change(s, "reject-publish"))
	}
	millis, _ := toNumber(f.Arguments["x-"+keyTTL])
	s, ok := f.lowest(keyExpires)
	if ok && (s.duration() <= 2*time.Duration(millis)*time.Millisecond || f.cannotRefresh() && s.duration() <= maxAge) {
		f.refuse(Publishing, s, "the broker can delete the queue while messages wait in it", meanwhile, f.remove(s))
	} else {
		f.expiry("the queue and its waiting messages")
	}
}

// flags warns of a queue that is not durable, or is auto-delete with this effect.
func (f *finder) flags(effect string) {
	if f.Arguments != nil && !f.Durable {
		f.warnOfDeclaration("durable", "as durable", "the queue "+f.Name+" is not durable, so a broker restart loses all its messages")
	}
	if f.AutoDelete {
		f.warnOfDeclaration("auto-delete", "without auto-delete", "the queue "+f.Name+" is auto-delete: "+effect)
	}
}

func (f *finder) warnOfDeclaration(key, how, what string) {
	f.found = append(f.found, Danger{Queue: f.Name, Key: key, What: what, Remedy: f.redeclare() + how})
}

func (f *finder) expiry(contents string) {
	s, ok := f.lowest(keyExpires)
	if !ok {
		return
	}
	what := fmt.Sprintf("%s are deleted when no replica has been connected for %v", contents, s.duration())
	if f.cannotRefresh() {
		what = fmt.Sprintf("%s are deleted after %v without a consumer, even while replicas run: "+
			"on this version of RabbitMQ, keeping the queue alive would use up a delivery limit", contents, s.duration())
	}
	f.warn(s, what, f.remove(s))
}

func (f *finder) cannotRefresh() bool {
	return f.Type == broker.TypeQuorum && f.version > 0 && f.limits.Refresh(f.version) == RefreshIfEmpty
}

func (f *finder) warn(s setting, effect, remedy string) {
	f.found = append(f.found, f.danger(s, effect, remedy))
}

func (f *finder) refuse(use Use, s setting, effect, meanwhile, remedy string) {
	f.addRefused(f.danger(s, effect, remedy), use, meanwhile)
}

// addRefused only warns if the rules in force are unchecked or guessed, because a refusal on a guess could stop a sound setup for good.
func (f *finder) addRefused(d Danger, use Use, meanwhile string) {
	probed := use == Rejecting && f.TargetMissing
	if (f.reading != nil || probed) && !f.guessed {
		d.Refused, d.What = use, d.What+". "+meanwhile
	}
	f.found = append(f.found, d)
}

// danger names the key, its value, the queue and the policy, and then their effect.
func (f *finder) danger(s setting, effect, remedy string) Danger {
	d := Danger{Queue: f.Name, Key: s.key, Remedy: remedy}
	value := strconv.FormatInt(s.number, 10)
	if len(f.numbers(s.key)) == 0 && s.key != keyDeliveryLimit {
		value = strconv.Quote(s.text)
	}
	switch {
	case s.from != nil && s.from.matcher == nil && f.guessed:
		d.Policy = s.from.Name
		d.What = fmt.Sprintf("%s sets %s %s, and its pattern may match the queue %s", s.from.title(), s.key, value, f.Name)
	case s.from != nil:
		d.Policy, d.What = s.from.Name, fmt.Sprintf("%s sets %s %s on the queue %s", s.from.title(), s.key, value, f.Name)
	case f.Arguments["x-"+s.key] == "":
		d.What = fmt.Sprintf(`the queue %s was declared with x-%s ""`, f.Name, s.key)
	case f.Arguments["x-"+s.key] != nil:
		d.What = fmt.Sprintf("the queue %s was declared with x-%s %v", f.Name, s.key, f.Arguments["x-"+s.key])
	case f.reading == nil:
		d.What = fmt.Sprintf("the queue %s has the broker's default %s of %s, unless a policy changes it", f.Name, s.key, value)
	default:
		d.What = fmt.Sprintf("the queue %s has the broker's default %s of %s", f.Name, s.key, value)
	}
	d.What += ": " + effect
	return d
}
