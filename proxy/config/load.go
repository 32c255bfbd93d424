package config

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"rabbitonce/forward"
)

// Error lists every problem of a configuration. Each begins with its variable and contains no secret.
type Error struct{ Problems []string }

func (e Error) Error() string {
	return fmt.Sprintf("configuration: %d problem(s)\n  %s", len(e.Problems), strings.Join(e.Problems, "\n  "))
}

// Load reads the configuration from environ, in the format of os.Environ. Its error is an [Error].
func Load(environ []string, version string) (*Config, error) {
	cfg, problems := Parse(environ)
	if len(problems) > 0 {
		return nil, Error{Problems: problems}
	}
	cfg.Version, cfg.environ = version, func() []string { return environ }
	cfg.Hostname, _ = os.Hostname()
	return cfg, nil
}

// Reload reads the configuration again, for secret files that have changed. A Config that is not from Load returns itself.
func (c *Config) Reload() (*Config, error) {
	if c.environ == nil {
		return c, nil
	}
	return Load(c.environ(), c.Version)
}

// Parse is like Load, but returns what it could read even if there are problems.
func Parse(environ []string) (*Config, []string) {
	env := newEnvironment(environ)
	cfg := &Config{level: new(slog.LevelVar)}
	publishes := env.enablePublishing()
	env.decode(cfg)
	cfg.SetLogLevel(cfg.LogLevel)
	env.report(cfg.BrokerConfig.Validate()...)
	env.report(cfg.AdminConfig.Validate()...)
	cfg.Warnings = slices.Concat(cfg.BrokerConfig.warnings(), tokenWarnings("ADMIN_TOKEN", cfg.AdminToken))
	cfg.checkManagement(env)
	if publishes {
		cfg.checkPublish(env)
	} else if len(cfg.QueueNames) == 0 {
		env.report(errors.New("QUEUES: is required: the queues to consume, comma-separated (to only publish, set PUBLISH_TO instead)"))
		cfg.loadQueue(env, "queue", "") // report the problems of the common queue settings too
	}
	env.report(cfg.validate()...)
	cfg.checkStoreURL(env)
	cfg.checkSourceNames(env)
	prefixes := map[string]string{}
	for _, name := range cfg.QueueNames {
		prefix := queuePrefix(name)
		if other, taken := prefixes[prefix]; taken {
			env.problem("QUEUES", "%q and %q both read their settings from %s*: rename one", other, name, prefix)
		}
		prefixes[prefix] = name
		cfg.Queues = append(cfg.Queues, cfg.loadQueue(env, name, prefix))
	}
	if cfg.NeedsSidecar() { // otherwise these names may belong to another program
		env.report(cfg.SidecarConfig.validate(cfg.hasLongWork())...)
	}
	cfg.checkConsumerNames(env)
	cfg.checkDeadLetterCycles(env)
	cfg.checkGrace(env)
	cfg.checkUnusedTable(env)
	cfg.findSharedTables()
	if traces, err := cfg.Traces.Settings(); err != nil {
		cfg.warnf("%v; there are no traces", err)
	} else if traces != nil {
		cfg.Warnings = append(cfg.Warnings, traces.ignored...)
	}
	cfg.checkUnknownVariables(env, prefixes)
	cfg.Warnings = append(cfg.Warnings, env.warnings...)
	cfg.Notes = append(cfg.Notes, slices.Sorted(maps.Values(env.emptyFiles))...)
	return cfg, env.problems
}

func (c *Config) warnf(format string, args ...any) {
	c.Warnings = append(c.Warnings, fmt.Sprintf(format, args...))
}

// loadQueue reads and validates the settings of one queue, and fills in the derived ones.
func (c *Config) loadQueue(env *environment, name, prefix string) Queue {
	q := Queue{Name: name}
	env.prefix = prefix
	defer func() { env.prefix = "" }()
	env.decode(&q)
	if _, set := env.Lookup("FORWARD_HEADERS"); set {
		q.Forward.HeadersFile = env.vars[env.last+"_FILE"]
	}
	env.report(q.Dedup.Validate()...)
	env.report(validateForward(q.Forward, name)...)
	env.report(q.validate()...)
	if _, set := env.Lookup("FORWARD_TABLE_URL"); set {
		q.Table.URLFile = env.vars[env.last+"_FILE"]
	}
	if q.Forward.OnUnknown == forward.UnknownTable {
		env.report(q.Table.Validate()...)
	}
	q.Dedup.Consumer = cmp.Or(q.Dedup.Consumer, defaultConsumer(c.Vhost(), name))
	q.DeadLetterQueue = strings.ReplaceAll(q.DeadLetterQueue, "{queue}", name)
	if q.DeadLetterMode == DeadLetterByReject {
		q.DeadLetterQueue = ""
	}
	if q.DeadLetterMode == DeadLetterByReject && c.ManagementURL == "" { // AMQP shows neither policies nor bindings
		c.warnf("DEADLETTER_MODE=reject: dead letters of queue %s go to the dead-letter exchange of that queue; "+
			"without one, or when no queue is bound to it, the broker drops the message. A message that has waited or was redriven "+
			"has the queue's name as routing key, so bind a direct or topic exchange with the routing key %q too", q.Name, q.Name)
	}
	if len(q.Forward.HealthStatus) > 0 && q.Forward.HealthPath == "" {
		c.warnf("FORWARD_HEALTH_STATUS of queue %s has no effect, so a login or maintenance page does not hold the queue: "+
			"set FORWARD_HEALTH_PATH too", q.Name)
	}
	q.checkQueueNames(env)
	if q.Forward.LongWork() {
		q.Forward.WorkConcurrency = cmp.Or(q.Forward.WorkConcurrency, q.Forward.Concurrency)
		env.report(q.validateWork(c.QueueNames)...)
		c.warnOfUnclaimedWork(&q)
	}
	if q.Forward.Batches() {
		env.report(q.validateBatch()...)
		c.checkBatchPrefetch(&q)
	}
	if q.Ordering.Enabled() && c.ManagementURL != "" { // the queue's limits are checked
		c.Notes = append(c.Notes, fmt.Sprintf("ORDERING=%s of queue %s holds with one replica, or with x-single-active-consumer", q.Ordering, name))
	} else if q.Ordering.Enabled() {
		c.warnf("ORDERING=%s of queue %s holds with one replica, or when the queue was declared with x-single-active-consumer. "+
			"Messages stay unacknowledged while earlier ones are retried: give the queue no delivery limit "+
			"(RabbitMQ 4.0 and later have one by default) and the broker a consumer_timeout longer than the retries", q.Ordering, name)
	}
	if q.Ordering.Strict() {
		q.Forward.Concurrency = min(q.Forward.Concurrency, 1)
	}
	c.fitPrefetch(&q)
	return q
}

// validateForward also builds a client, because some problems appear only with the queue's name in FORWARD_URL.
func validateForward(cfg forward.Config, queue string) []error {
	if problems := cfg.Validate(); len(problems) > 0 {
		return problems
	}
	client, err := forward.New(cfg, queue)
	if err != nil {
		return []error{err}
	}
	client.Close()
	return nil
}

// defaultConsumer is {vhost}/{queue}, escaped so that queue eu/orders of vhost shop differs from queue orders of vhost shop/eu.
func defaultConsumer(vhost, queue string) string {
	return vhost + "/" + strings.NewReplacer("%", "%25", "/", "%2F").Replace(queue)
}

// LongestHold is how long a delivery may stay unacknowledged: half of RabbitMQ's default consumer_timeout
// (https://www.rabbitmq.com/docs/consumers#acknowledgement-timeout).
const LongestHold = 15 * time.Minute

// fitPrefetch sets the default prefetch, and lowers the prefetch to what can be processed within LongestHold.
func (c *Config) fitPrefetch(q *Queue) {
	slots := q.Forward.Concurrency
	q.Prefetch = cmp.Or(q.Prefetch, q.defaultPrefetch())
	if slots < 1 || q.Forward.Timeout <= 0 {
		return // already reported
	}
	limit, rule := max(slots, slots*int(LongestHold/q.Forward.Timeout)), "PREFETCH / FORWARD_CONCURRENCY x FORWARD_TIMEOUT"
	if perHold := q.Forward.Rate * LongestHold.Seconds(); perHold > 0 && perHold < float64(limit) {
		limit, rule = max(1, int(perHold)), "PREFETCH / FORWARD_RATE"
	}
	if q.Forward.Batch > 1 && !q.Ordering.Enabled() { // should they go alone, the pipeline limits their wait, unless they are ordered
		limit, rule = limit*q.Forward.Batch, rule+" / FORWARD_BATCH"
	}
	if q.Prefetch > limit {
		c.warnf("PREFETCH of queue %s lowered from %d to %d: %s must stay within %v, or the broker requeues waiting deliveries",
			q.Name, q.Prefetch, limit, rule, LongestHold)
		q.Prefetch = limit
	}
}

func (c *Config) checkConsumerNames(env *environment) {
	seen := map[string]string{}
	for _, q := range c.Queues {
		name := q.Dedup.Prefix + "\x00" + q.Dedup.Consumer
		if other, taken := seen[name]; taken {
			env.problem("DEDUP_CONSUMER", "%q is the consumer name of queues %q and %q: a message routed to both would be "+
				"processed only once; leave it unset or set QUEUE_<NAME>_DEDUP_CONSUMER", q.Dedup.Consumer, other, q.Name)
		}
		seen[name] = q.Name
	}
}

func (c *Config) checkDeadLetterCycles(env *environment) {
	next := map[string]string{}
	for _, q := range c.Queues {
		next[q.Name] = q.DeadLetterQueue
	}
	for _, q := range c.Queues {
		at, steps := q.DeadLetterQueue, 1
		for ; at != q.Name && next[at] != "" && steps <= len(next); steps++ {
			at = next[at]
		}
		if at == q.Name && steps > 1 {
			env.problem("DEADLETTER_QUEUE", "the dead letters of queue %q come back to it by way of %q and would loop forever",
				q.Name, q.DeadLetterQueue)
		}
	}
}

func (c *Config) checkUnusedTable(env *environment) {
	used := slices.ContainsFunc(c.Queues, func(q Queue) bool { return q.Forward.OnUnknown == forward.UnknownTable })
	if !used && env.isSet("FORWARD_TABLE_URL") {
		c.warnf("FORWARD_TABLE_URL is set, but no queue reads the table: set FORWARD_ON_UNKNOWN=table")
	}
}

func (c *Config) findSharedTables() {
	for i := range c.Queues {
		q := &c.Queues[i]
		for _, other := range c.Queues {
			if other.Name != q.Name && other.Forward.OnUnknown == forward.UnknownTable && q.Table.SameTable(other.Table) {
				q.Table.SharedWith = other.Name
				break
			}
		}
	}
}

// checkGrace reports that a request can outlast the shutdown. That is true of the defaults (a pod has 30 seconds, and most requests
// are short), so it is reported only if the operator set one of the two values.
func (c *Config) checkGrace(env *environment) {
	const settleTime = 5 * time.Second // to record and acknowledge the last results
	var longest time.Duration
	for _, q := range c.Queues {
		longest = max(longest, q.Forward.Timeout)
	}
	if c.ShutdownGrace >= longest || !env.isSet("SHUTDOWN_GRACE") && !env.isSet("FORWARD_TIMEOUT") {
		return
	}
	c.warnf("SHUTDOWN_GRACE=%v is shorter than FORWARD_TIMEOUT=%v: a slow POST can be cut off at shutdown, "+
		"which leaves its outcome unknown: set SHUTDOWN_GRACE=%v, or a shorter FORWARD_TIMEOUT",
		c.ShutdownGrace, longest, longest+settleTime)
}
