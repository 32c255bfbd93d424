package policy

import (
	"slices"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/config"
)

// Use is something that the process does with a queue, and can refuse to do.
type Use uint8

// The uses.
const (
	Ordering   Use = iota + 1 // consuming under ORDERING
	Rejecting                 // DEADLETTER_MODE=reject
	Publishing                // to a wait or work queue
)

// Danger is a way in which the broker can lose or reorder the messages of a queue.
type Danger struct {
	Queue   string
	Policy  string // "" if the cause is an argument or a default
	Key     string // as a policy spells it
	Refused Use    // 0: only a warning

	What, Remedy string
}

func (d Danger) Error() string { return d.What + ": " + d.Remedy }

// Verdict is what follows from the rules of a source queue, its dead-letter queue and its wait queues. It is never changed.
type Verdict struct {
	Source  Limits
	Limits  map[string]Limits // of all these queues
	Dangers []Danger

	reading       *Reading
	sources       []rules // those that may be in force on the source queue
	awaitsReading bool    // only the first reading can show a dead-letter exchange
}

// Broker is what AMQP has shown of a source queue and its dead-letter queue.
type Broker struct {
	Vhost   string
	Version int                 // the VersionNumber; 0 if unknown
	Queues  map[string]Declared // by name; may lack any

	HasAPI bool // RABBITMQ_MANAGEMENT_URL is set, so a reading is expected
}

// Judge applies a reading, which may be nil, to one source queue.
func Judge(r *Reading, q *config.Queue, b Broker) *Verdict {
	v := &Verdict{Limits: map[string]Limits{}, reading: r}
	declared := func(name string) Declared {
		d := b.Queues[name]
		d.Name = name
		return d
	}
	v.sources, _ = r.rulesOf(declared(q.Name), b.Version)
	judge := func(queue Declared, as role, findDangers func(*finder)) {
		possible, guessed := r.rulesOf(queue, b.Version)
		v.Limits[queue.Name] = limitsOf(r, possible, guessed)
		for _, one := range possible {
			f := finder{rules: one, role: as, limits: v.Limits[queue.Name], reading: r, vhost: b.Vhost, guessed: guessed}
			findDangers(&f)
			for _, d := range f.found {
				if !slices.Contains(v.Dangers, d) {
					v.Dangers = append(v.Dangers, d)
				}
			}
		}
	}
	judge(declared(q.Name), roleSource, func(f *finder) { f.source(q) })
	v.Source = v.Limits[q.Name]

	_, named := v.DeadLetterTarget()
	v.awaitsReading = b.HasAPI && r == nil && !named
	if _, seen := b.Queues[q.Name]; seen && v.awaitsReading && q.DeadLetterMode == config.DeadLetterByReject {
		v.Dangers = append(v.Dangers, unreadExchange(q.Name))
	}

	if q.DeadLetterQueue != "" {
		dead := declared(q.DeadLetterQueue)
		if dead.Type == "" && !r.Knows(dead.Name) && b.Version >= 400 { // as the process will declare it
			dead.Declaration = broker.Declaration{Durable: true, Arguments: broker.Table{"x-" + keyDeliveryLimit: int64(-1)}}
		}
		judge(dead, roleDeadLetters, (*finder).deadLetterQueue)
	}
	for _, wait := range broker.WaitQueues(q) {
		ours := broker.Declaration{Durable: true, Arguments: wait.Arguments}
		judge(Declared{Name: wait.Queue, Type: broker.TypeQuorum, Declaration: ours}, roleWait, func(f *finder) { f.waitQueue(q.Retry.MaxAge) })
	}
	return v
}

// Refusal returns the danger that forbids this use of a queue, or nil. For a single reject, ask [Verdict.RejectRefusal].
func (v *Verdict) Refusal(use Use, queue string) error {
	for i := range v.Dangers {
		if d := &v.Dangers[i]; d.Refused == use && d.Queue == queue {
			return *d
		}
	}
	return nil
}
