package config

import (
	"fmt"
	"log/slog"
	"reflect"
	"slices"
	"strings"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/forward"
)

// Config is what one process needs. Load fills it; every field's comment is the meaning, docs/configuration.md
// the same at length, and a test holds the two in step.
type Config struct {
	BrokerConfig
	AdminConfig

	// QueueNames are the queues to consume, comma-separated. Required.
	QueueNames Names `env:"QUEUES"`
	// HealthAddr is where /livez, /startupz, /readyz, /status and /metrics are served; read-only, no payloads.
	HealthAddr string `env:"HEALTH_ADDR, default=:8085"`
	// ReadyRequires is what /readyz demands beside not draining: broker, store, service, comma-separated; or none.
	ReadyRequires ReadyParts `env:"READY_REQUIRES, default=none"`
	// HealthDrain serves GET /drain on HealthAddr, for the preStop hook of the service's container: it answers when nothing
	// is under way.
	HealthDrain bool `env:"HEALTH_DRAIN, default=false"`
	// ShutdownGrace bounds the time between SIGTERM and exit.
	ShutdownGrace time.Duration `env:"SHUTDOWN_GRACE, default=25s"`
	// LogLevel is debug, info, warn or error.
	LogLevel LogLevel `env:"LOG_LEVEL, default=info"`
	// LogFormat is json or text.
	LogFormat LogFormat `env:"LOG_FORMAT, default=json"`

	Dedup  dedup.Config
	Traces Traces
	Queues []Queue

	// Version is the program's version, for the broker's connection list and build_info.
	Version string
	// Warnings are what Load noticed and a person should read, for the log.
	Warnings []string
	// Notes are what is good to know, and nobody's mistake.
	Notes []string

	Reload       func() (*Config, error)
	ReloadBroker func() (BrokerConfig, error)
	DialBroker   DialBroker // nil: by the network
	level        *slog.LevelVar
}

// Queue is one queue's settings. Each may be given for one queue alone as QUEUE_<NAME>_<SETTING>.
type Queue struct {
	Name string
	// Prefetch is how many deliveries the broker may have outstanding here. 0 = 4 x FORWARD_CONCURRENCY; it is lowered
	// until Prefetch / Concurrency x Timeout fits into 15 minutes, half of the broker's usual acknowledgement timeout.
	Prefetch int `env:"PREFETCH, default=0"`
	// DeadLetterMode is queue: dead letters are published to DeadLetterQueue; or reject: they go to the source queue's
	// own dead-letter exchange.
	DeadLetterMode DeadLetterMode `env:"DEADLETTER_MODE, default=queue"`
	// DeadLetterQueue is where dead letters go; {queue} is the source queue's name.
	DeadLetterQueue string `env:"DEADLETTER_QUEUE, default={queue}.dead"`
	// Ordering is none; queue: strict order, one message at a time; or key:SOURCE: one at a time for each key, SOURCE
	// being a place as in DEDUP_ID_FROM.
	Ordering Ordering `env:"ORDERING, default=none"`

	// Body is what of a message is sent as the body of the request: raw is all of it, json:/POINTER one value of its JSON,
	// byte for byte.
	Body BodySource `env:"FORWARD_BODY, default=raw"`
	// BrakeAfter is how many messages in a row may end otherwise than done before the queue goes on with one at a time,
	// with growing pauses. 0 never does.
	BrakeAfter int `env:"FORWARD_BRAKE_AFTER, default=20"`

	Retry   Retry
	Dedup   dedup.QueueConfig
	Forward forward.Config
}

// Retry says when a message that did not end done is tried again.
type Retry struct {
	// Backoff is the ladder of pauses, jittered by a fifth; the last step repeats.
	Backoff Ladder `env:"RETRY_BACKOFF, default=1s,5s,30s,2m,10m"`
	// MaxAttempts is how many counted attempts a message has; deferred ones do not count.
	MaxAttempts int `env:"RETRY_MAX_ATTEMPTS, default=6"`
	// MaxAge ends the retries of a message this long after its ID was first claimed.
	MaxAge time.Duration `env:"RETRY_MAX_AGE, default=24h"`
	// Hold is the longest wait in the process, unacknowledged; longer ones go through wait queues. Deliveries that
	// wait for an unreachable service go back to the queue after it, for other replicas.
	Hold time.Duration `env:"RETRY_HOLD, default=5s"`
}

// Load reads the configuration from environ (as os.Environ gives it). The error names every problem, one a line,
// each starting with its variable; it holds no secret.
func Load(environ []string, version string) (*Config, error) {
	cfg, problems := LoadOnce(environ)
	if len(problems) > 0 {
		return nil, Error{Problems: problems}
	}
	cfg.Version = version
	cfg.Reload = func() (*Config, error) { return Load(environ, version) }
	cfg.ReloadBroker = func() (BrokerConfig, error) { return loadBroker(environ) }
	return cfg, nil
}

// Error lists every mistake of a configuration.
type Error struct{ Problems []string }

func (e Error) Error() string {
	return fmt.Sprintf("configuration: %d problem(s)\n  %s", len(e.Problems), strings.Join(e.Problems, "\n  "))
}

func LoadOnce(environ []string) (*Config, []string) {
	env := NewEnvironment(environ)
	cfg := &Config{level: new(slog.LevelVar)}
	env.Decode(cfg)
	cfg.SetLogLevel(cfg.LogLevel)
	env.Add(cfg.BrokerConfig.Validate())
	env.Add(cfg.AdminConfig.Validate())
	cfg.Warnings = slices.Concat(cfg.BrokerConfig.warnings(), cfg.AdminConfig.warnings())
	vhost := cfg.Vhost()
	if len(cfg.QueueNames) == 0 {
		env.problem("QUEUES", "is required: the queues to consume, comma-separated")
		loadQueue(env, cfg, "queue", "", vhost) // what is wrong for any queue is said now
	}
	if cfg.ShutdownGrace < time.Second {
		env.problem("SHUTDOWN_GRACE", "%v is too short: at least 1s", cfg.ShutdownGrace)
	}
	env.Add(cfg.Dedup.Validate())
	prefixes := map[string]string{}
	for _, name := range cfg.QueueNames {
		prefix := queuePrefix(name)
		if other, taken := prefixes[prefix]; taken {
			env.problem("QUEUES", "%q and %q both read their settings from %s*: rename one", other, name, prefix)
		}
		prefixes[prefix] = name
		cfg.Queues = append(cfg.Queues, loadQueue(env, cfg, name, prefix, vhost))
	}
	env.checkConsumers(cfg)
	env.checkDeadLetterCircle(cfg)
	cfg.warnOfShortGrace(env.sets("SHUTDOWN_GRACE") || env.sets("FORWARD_TIMEOUT"))
	cfg.Warnings = append(cfg.Warnings, cfg.Traces.warnings()...)
	warnings, unsupported := strayVariables(env.vars, prefixes)
	cfg.Warnings = append(cfg.Warnings, warnings...)
	return cfg, append(env.Problems, unsupported...)
}

// loadQueue reads one queue's settings, its own before the common ones.
func loadQueue(env *environment, cfg *Config, name, prefix, vhost string) Queue {
	q := Queue{Name: name}
	env.prefix = prefix
	defer func() { env.prefix = "" }()
	env.Decode(&q)
	env.Add(q.Dedup.Validate())
	env.Add(q.Forward.Validate())
	if len(q.Forward.Validate()) == 0 {
		env.checkTarget(q.Forward, name)
	}
	env.Add(q.validate())
	if q.Dedup.Consumer == "" {
		q.Dedup.Consumer = defaultConsumer(vhost, name)
	}
	q.DeadLetterQueue = strings.ReplaceAll(q.DeadLetterQueue, "{queue}", name)
	if q.DeadLetterMode == DeadLetterByReject {
		q.DeadLetterQueue = ""
		cfg.Warnings = append(cfg.Warnings, q.rejectAdvice())
	}
	if len(q.DeadLetterQueue) > maxQueueName {
		env.problem("DEADLETTER_QUEUE", "%q is longer than the %d bytes that a queue name may have: set a shorter one", q.DeadLetterQueue, maxQueueName)
	}
	for _, step := range WaitSteps(q.Retry.Backoff, q.Retry.Hold) {
		if len(WaitQueueName(name, step)) > maxQueueName {
			env.problem("QUEUES", "%q is too long: its wait queue %s.wait.%s would have more than %d bytes", name, "{queue}", ShortDuration(step), maxQueueName)
			break
		}
	}
	if q.DeadLetterQueue == name {
		env.problem("DEADLETTER_QUEUE", "is the source queue %q itself: a dead letter would be consumed again", name)
	}
	if q.Ordering.Enabled() {
		cfg.Warnings = append(cfg.Warnings, q.orderingAdvice())
	}
	if q.Ordering.Strict() {
		q.Forward.Concurrency = min(q.Forward.Concurrency, 1)
	}
	if note := q.fitPrefetch(); note != "" {
		cfg.Warnings = append(cfg.Warnings, note)
	}
	return q
}

// maxQueueName is the longest name of a queue in bytes: a short string of the protocol.
const maxQueueName = 255

// maxPrefetch is the largest prefetch count the protocol can carry (a 16-bit field of basic.qos).
const maxPrefetch = 65535

func (q *Queue) validate() []error {
	var problems []error
	bad := func(format string, args ...any) { problems = append(problems, fmt.Errorf(format, args...)) }
	if q.Prefetch < 0 || q.Prefetch > maxPrefetch {
		bad("PREFETCH: %d is out of range: 1 to %d, or unset for 4 x FORWARD_CONCURRENCY", q.Prefetch, maxPrefetch)
	}
	if q.BrakeAfter < 0 {
		bad("FORWARD_BRAKE_AFTER: %d must be 0 (off) or more", q.BrakeAfter)
	}
	if q.Retry.MaxAttempts < 1 || q.Retry.MaxAttempts > 60000 {
		bad("RETRY_MAX_ATTEMPTS: %d is out of range: 1 to 60000", q.Retry.MaxAttempts)
	}
	if q.Retry.MaxAge <= 0 {
		bad("RETRY_MAX_AGE: %v must be longer than 0", q.Retry.MaxAge)
	}
	if q.Retry.Hold <= 0 || q.Retry.Hold > LongestHold {
		bad("RETRY_HOLD: %v is out of range: longer than 0, at most %v, or the broker takes deliveries back while they wait", q.Retry.Hold, LongestHold)
	}
	longest := slices.Max(append([]time.Duration{0}, q.Retry.Backoff...))
	if longest > maxStep {
		bad("RETRY_BACKOFF: %v is longer than %v", longest, maxStep)
	}
	if need := q.Retry.MaxAge + longest + q.Dedup.Lease; q.Dedup.Retention <= need {
		bad("DEDUP_RETENTION: %v must be longer than RETRY_MAX_AGE + the longest step of RETRY_BACKOFF + DEDUP_LEASE = %v: a record must outlive the last retry", q.Dedup.Retention, need)
	}
	return problems
}

// checkTarget finds what can only be wrong once the queue's name is in FORWARD_URL.
func (e *environment) checkTarget(cfg forward.Config, queue string) {
	client, err := forward.New(cfg, queue)
	if err != nil {
		e.Add([]error{err})
		return
	}
	client.Close()
}

// checkConsumers refuses one consumer name for several queues: an ID that fans out to both would be done in one only.
func (e *environment) checkConsumers(cfg *Config) {
	seen := map[string]string{}
	for _, q := range cfg.Queues {
		name := q.Dedup.Prefix + "\x00" + q.Dedup.Consumer
		if other, taken := seen[name]; taken {
			e.problem("DEDUP_CONSUMER", "%q is the consumer name of queues %q and %q: a message that fans out to both would be done in one only; leave it unset or set QUEUE_<NAME>_DEDUP_CONSUMER", q.Dedup.Consumer, other, q.Name)
		}
		seen[name] = q.Name
	}
}

// checkDeadLetterCircle refuses queues whose dead letters come round to where they began.
func (e *environment) checkDeadLetterCircle(cfg *Config) {
	next := map[string]string{}
	for _, q := range cfg.Queues {
		next[q.Name] = q.DeadLetterQueue
	}
	for _, q := range cfg.Queues {
		at, steps := q.DeadLetterQueue, 1
		for ; at != q.Name && next[at] != "" && steps <= len(next); steps++ {
			at = next[at]
		}
		if at == q.Name && steps > 1 {
			e.problem("DEADLETTER_QUEUE", "the dead letters of queue %q come back to it by way of %q: they would go round for ever", q.Name, q.DeadLetterQueue)
		}
	}
}

// defaultConsumer is {vhost}/{queue}. A slash in the queue's name is escaped, so that the last one is the one between
// the two: the queue eu/orders of the vhost shop is not the queue orders of the vhost shop/eu.
func defaultConsumer(vhost, queue string) string {
	return vhost + "/" + strings.NewReplacer("%", "%25", "/", "%2F").Replace(queue)
}

// add notes problems found by a config struct. Each begins with the variable's name, which becomes the queue's own
// variable when that is where the value came from.
func (e *environment) Add(problems []error) {
	for _, p := range problems {
		text := p.Error()
		name := text[:len(text)-len(strings.TrimLeft(text, "ABCDEFGHIJKLMNOPQRSTUVWXYZ_"))]
		if _, own := e.vars[e.prefix+name]; own && name != "" {
			text = e.prefix + text
		}
		if e.masked[name] || e.masked[e.prefix+name] {
			continue // its value did not even decode: said before
		}
		if !slices.Contains(e.Problems, text) {
			e.Problems = append(e.Problems, text)
		}
	}
}

// queuePrefix is how a queue's own variables begin: QUEUE_<NAME>_, upper-cased, other characters "_".
func queuePrefix(queue string) string {
	return "QUEUE_" + strings.Map(func(r rune) rune {
		switch {
		case r >= 'a' && r <= 'z':
			return r - 'a' + 'A'
		case r >= 'A' && r <= 'Z', r >= '0' && r <= '9':
			return r
		}
		return '_'
	}, queue) + "_"
}

// Names is a comma-separated list without blanks and without repeats.
type Names []string

// list is the names for a person to read.
func (n Names) List() string { return strings.Join(n, ", ") }

// EnvDecode implements envconfig's decoder.
func (n *Names) EnvDecode(value string) error {
	*n = nil
	for part := range strings.SplitSeq(value, ",") {
		name := strings.TrimSpace(part)
		switch {
		case name == "":
			continue
		case len(name) > 255:
			return fmt.Errorf("a queue name has at most 255 bytes")
		case slices.Contains(*n, name):
			return fmt.Errorf("%q is listed twice", name)
		}
		*n = append(*n, name)
	}
	return nil
}

// queueVariables and processVariables are the names that the structs declare.
func QueueVariables() []variable   { return variables(reflect.TypeFor[Queue]()) }
func ProcessVariables() []variable { return variables(reflect.TypeFor[Config]()) }
