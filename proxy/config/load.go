package config

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"slices"

	"rabbitonce/forward"
	"rabbitonce/proxy/config/management"
)

// Load reads the configuration from environ, in the format of os.Environ. Its error is an [Error].
func Load(environ []string, version string) (*Config, error) {
	cfg, problems := Parse(environ)
	if len(problems) > 0 {
		return nil, Error{Problems: Texts(problems), lacksAllRequired: LacksAllRequired(problems)}
	}

	cfg.Version = version
	cfg.environ = func() []string { return environ }
	cfg.Hostname, _ = os.Hostname() // stays empty if the system has none
	return cfg, nil
}

// Reload reads the configuration again, to pick up secret files that have changed. If c did not come from Load,
// Reload returns c.
func (c *Config) Reload() (*Config, error) {
	if c.environ == nil {
		return c, nil
	}
	return Load(c.environ(), c.Version)
}

// Parse is like Load, but always returns the settings that it could read, together with the list of problems.
func Parse(environ []string) (*Config, []Problem) {
	env := newEnvironment(environ)
	cfg := &Config{level: new(slog.LevelVar), demoted: new(DemotedHosts), management: management.NewSearch()}

	cfg.loadProcess(env)
	queueByPrefix := cfg.loadQueues(env)

	if cfg.NeedsSidecar() { // otherwise the SIDECAR_ variables may belong to another program
		env.report(cfg.validateSidecar()...)
	}
	cfg.checkConsumerNames(env)
	cfg.checkDeadLetterCycles(env)
	cfg.checkCommonBindings(env)
	cfg.deriveShutdownGrace(env)
	cfg.checkLinger(env)
	cfg.notePolicies(env)
	cfg.checkUnusedTable(env)
	cfg.findSharedTables()
	cfg.checkTraces(env)
	cfg.checkUnknownVariables(env, queueByPrefix)

	cfg.Warnings = append(cfg.Warnings, env.warnings...)
	cfg.Notes = append(cfg.Notes, env.notes...)
	cfg.Notes = append(cfg.Notes, slices.Sorted(maps.Values(env.emptyFiles))...)
	return cfg, env.problems
}

// loadPart reads and validates one struct of settings, and ignores all others.
func loadPart(environ []string, part interface{ Validate() []error }) (problems []string) {
	env := newEnvironment(environ)
	env.decode(part)
	env.report(part.Validate()...)
	return Texts(env.problems)
}

// loadProcess reads and validates the settings that apply to the whole process.
func (c *Config) loadProcess(env *environment) {
	_, publishes := env.Lookup("PUBLISH_TO")
	if !publishes {
		env.refuseOutboxWithoutTargets()
		env.dropPublishVariables()
	}

	env.decode(c)
	c.SetLogLevel(c.LogLevel)

	env.report(c.BrokerConfig.Validate()...)
	env.report(c.AdminConfig.Validate()...)
	c.Warnings = slices.Concat(c.BrokerConfig.warnings(), tokenWarnings("ADMIN_TOKEN", c.AdminToken))
	c.checkManagement(env)

	if publishes {
		c.checkPublish(env)
	} else if len(c.QueueNames) == 0 {
		env.report(errors.New("QUEUES: is required: the queues to consume, comma-separated (to only publish, " +
			"set PUBLISH_TO instead)"))

		// Load a placeholder queue, so that problems of the common queue settings are reported too.
		const noPrefix = ""
		c.loadQueue(env, "queue", noPrefix)
	}

	env.report(c.validate()...)
	c.checkStoreURL(env)
	c.checkSourceNames(env)
}

// loadQueues reads the settings of each queue in QUEUES into c.Queues. It returns the queue names by the prefix of
// their variables.
func (c *Config) loadQueues(env *environment) map[string]string {
	queueByPrefix := map[string]string{}
	for _, name := range c.QueueNames {
		prefix := queuePrefix(name)
		if other, taken := queueByPrefix[prefix]; taken {
			env.problem("QUEUES", "%q and %q both read their settings from %s*: rename one", other, name, prefix)
		}
		queueByPrefix[prefix] = name

		queue := c.loadQueue(env, name, prefix)
		c.Queues = append(c.Queues, queue)
	}

	shareSemaphore(c.Queues)
	return queueByPrefix
}

func (c *Config) warnf(format string, args ...any) {
	c.Warnings = append(c.Warnings, fmt.Sprintf(format, args...))
}

// checkConsumerNames refuses two queues with the same key prefix and consumer name, because they would share records.
func (c *Config) checkConsumerNames(env *environment) {
	queueByKeySpace := map[string]string{}
	for _, q := range c.Queues {
		keySpace := q.Dedup.Prefix + "\x00" + q.Dedup.Consumer
		if other, taken := queueByKeySpace[keySpace]; taken {
			env.problem("DEDUP_CONSUMER", "%q is the consumer name of queues %q and %q: "+
				"a message routed to both would be processed only once; "+
				"leave it unset or set QUEUE_<NAME>_DEDUP_CONSUMER", q.Dedup.Consumer, other, q.Name)
		}
		queueByKeySpace[keySpace] = q.Name
	}
}

// checkDeadLetterCycles refuses a queue whose dead letters return to it through other consumed queues.
// A queue that is its own dead-letter queue is reported by checkQueueNames.
func (c *Config) checkDeadLetterCycles(env *environment) {
	deadLetterQueueOf := map[string]string{}
	for _, q := range c.Queues {
		deadLetterQueueOf[q.Name] = q.DeadLetterQueue
	}

	for _, q := range c.Queues {
		// Follow the chain for at most one hop per queue, because it may enter a cycle that q is not part of.
		reached := q.DeadLetterQueue
		for range len(deadLetterQueueOf) {
			next := deadLetterQueueOf[reached]
			if reached == q.Name || next == "" {
				break
			}
			reached = next
		}

		if reached == q.Name && q.DeadLetterQueue != q.Name {
			env.problem("DEADLETTER_QUEUE", "the dead letters of queue %q come back to it by way of %q and "+
				"would loop forever", q.Name, q.DeadLetterQueue)
		}
	}
}

// checkUnusedTable warns if FORWARD_TABLE_URL is set although no queue reads the service's table.
func (c *Config) checkUnusedTable(env *environment) {
	used := slices.ContainsFunc(c.Queues, func(q Queue) bool { return q.Forward.OnUnknown == forward.UnknownTable })
	if !used && env.appliesTo(c.QueueNames, "FORWARD_TABLE_URL") {
		c.warnf("FORWARD_TABLE_URL is set, but no queue reads the table: set FORWARD_ON_UNKNOWN=table")
	}
}

// findSharedTables sets Table.SharedWith for each queue whose table of keys is also read by another queue.
func (c *Config) findSharedTables() {
	for i := range c.Queues {
		queue := &c.Queues[i]
		for _, other := range c.Queues {
			readsTable := other.Forward.OnUnknown == forward.UnknownTable
			if other.Name != queue.Name && readsTable && queue.Table.SameTable(other.Table) {
				queue.Table.SharedWith = other.Name
				break
			}
		}
	}
}
