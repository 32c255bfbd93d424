package policy

import (
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/members"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/output/remedy"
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
	Refused Use    // the use that the danger forbids; 0 if it is only a warning

	What   string
	Remedy remedy.Text

	dropsRetries bool // see Verdict.DroppedRetries
}

func (d Danger) Error() string { return d.What + ": " + d.Remedy.String() }

// Verdict is what follows from the rules of a source queue, its dead-letter queue and its wait queues. It is never
// changed.
type Verdict struct {
	Source  Limits
	Limits  map[string]Limits // of all these queues
	Dangers []Danger

	Retention Retention // of the source queue
	RetryGap  *RetryGap // nil if there is none

	queue         *config.Queue
	reading       *Reading
	expected      *Reading     // see expectedReading
	sources       []queueRules // those that may be in force on the source queue
	awaitsReading bool         // only the first reading can show a dead-letter exchange

	keepsDeadLetters bool // see Guard.KeepsDeadLetters
}

// Broker is what AMQP has shown of a source queue and its dead-letter queue.
type Broker struct {
	Vhost   string
	Version int                 // the VersionNumber; 0 if unknown
	Queues  map[string]Declared // by name; may lack any

	HasAPI         bool // RABBITMQ_MANAGEMENT_URL names the API, so a reading is expected
	Thorough       bool // the operator asks for every danger: see dangerFinder.sparing
	OtherConsumers bool // the source queue is ordered, and has consumers outside this process
	LostConsumer   bool // one of those may be a consumer that this process has lost

	Gaps    []members.Gap // these come from the management API
	Attempt Attempt       // to close the RetryGap, if there is one
}

// declared returns what AMQP has shown of a queue, which may be nothing but its name.
func (b Broker) declared(name string) Declared {
	queue := b.Queues[name]
	queue.Name = name
	return queue
}

// Judge returns the limits and dangers of a source queue, its dead-letter queue and its wait queues.
// It combines what the management API has shown (reading, which may be nil) with what AMQP has shown (known).
func Judge(reading *Reading, cfg *config.Queue, known Broker) *Verdict {
	verdict := &Verdict{Limits: map[string]Limits{}, queue: cfg, reading: reading}
	verdict.addSource(cfg, known)

	if cfg.DeadLetterQueue != "" {
		verdict.addDeadLetterQueue(cfg, known)
	}

	for _, wait := range broker.WaitQueues(cfg) {
		queue := Declared{
			Name:        wait.Queue,
			Type:        broker.TypeQuorum,
			Declaration: broker.Declaration{Durable: true, Arguments: wait.Arguments},
		}
		verdict.addQueue(queue, roleWait, known, func(f *dangerFinder) { f.checkWaitQueue(cfg.Retry.MaxAge) })
	}

	verdict.addGaps(known.Gaps)
	verdict.keepsDeadLetters = verdict.judgeKeeping(cfg)
	return verdict
}

// addSource adds the rules, limits and dangers of the source queue to the verdict.
func (v *Verdict) addSource(cfg *config.Queue, known Broker) {
	queue := known.declared(cfg.Name)
	v.sources, _ = v.reading.rulesOf(queue, known.Version)
	v.RetryGap = v.findRetryGap(cfg)
	v.expected = v.expectedReading(known.Attempt)

	v.addQueue(queue, roleSource, known, func(f *dangerFinder) {
		f.gapCanLose = v.gapCanLose(known.Attempt)
		f.checkSource(cfg)
		if known.OtherConsumers {
			f.checkOtherConsumers(known.LostConsumer)
		}
	})
	v.explainOpenGap(known.Attempt)
	v.Retention = v.retention()

	// If no argument names a dead-letter exchange, rejects wait for the first reading to show whether a policy does.
	_, hasTarget := v.DeadLetterTarget()
	v.awaitsReading = known.HasAPI && v.reading == nil && !hasTarget

	// Until AMQP has shown the queue, its arguments may still turn out to name an exchange.
	_, seenOverAMQP := known.Queues[cfg.Name]
	if seenOverAMQP && v.awaitsReading && cfg.DeadLetterMode == config.DeadLetterByReject {
		v.Dangers = append(v.Dangers, unreadExchangeDanger(cfg.Name))
	}
}

// addDeadLetterQueue adds the limits and dangers of DEADLETTER_QUEUE to the verdict.
func (v *Verdict) addDeadLetterQueue(cfg *config.Queue, known Broker) {
	queue := known.declared(cfg.DeadLetterQueue)

	// Judge a queue that has not been seen yet as the process will declare it: from RabbitMQ 4.0 on, with the
	// default delivery limit turned off.
	unseen := queue.Type == "" && !v.reading.Knows(queue.Name)
	if unseen && known.Version >= version4 {
		queue.Declaration = broker.Declaration{
			Durable:   true,
			Arguments: broker.Table{"x-" + keyDeliveryLimit: int64(unlimitedDeliveries)},
		}
	}

	v.addQueue(queue, roleDeadLetters, known, func(f *dangerFinder) { f.checkDeadLetterQueue(cfg.Dedup.Retention) })
}

// addQueue adds a queue's limits to the verdict, and the dangers that check finds under any rules that may be in force.
func (v *Verdict) addQueue(queue Declared, role role, known Broker, check func(*dangerFinder)) {
	possible, guessed := v.reading.rulesOf(queue, known.Version)
	limits := limitsOf(v.reading, possible, guessed)
	v.Limits[queue.Name] = limits
	if role == roleSource {
		v.Source = limits
	}

	for _, rules := range possible {
		finder := dangerFinder{
			queue:   rules,
			role:    role,
			limits:  limits,
			source:  v.Source,
			reading: v.expected,
			cfg:     v.queue,
			known:   known,
			vhost:   known.Vhost,
			guessed: guessed,
			sparing: v.reading.isUnasked() && !known.Thorough,
		}
		check(&finder)

		for _, danger := range finder.found {
			mayNotApply := guessed && danger.Policy != ""
			if !finder.sparing || !mayNotApply {
				v.Dangers = appendUnique(v.Dangers, danger)
			}
		}
	}
}

// Refusal returns the danger that forbids this use of a queue, or nil. For a single reject, ask
// [Verdict.RejectRefusal].
func (v *Verdict) Refusal(use Use, queue string) error {
	for i := range v.Dangers {
		if d := &v.Dangers[i]; d.Refused == use && d.Queue == queue {
			return *d
		}
	}
	return nil
}
