package config

import (
	"net"
	"strings"
	"time"

	"github.com/agnivade/levenshtein"

	"rabbitonce/dedup"
	"rabbitonce/dedup/secure"
)

// Publish configures POST /publish on SIDECAR_ADDR.
type Publish struct {
	// To lists what the service may publish. Default: nothing, which turns publishing off.
	To PublishTargets `env:"PUBLISH_TO"`
	// Token is the bearer token that every request must send. Without it SIDECAR_ADDR must be a loopback address.
	Token secure.Secret `env:"PUBLISH_TOKEN"`
	// Timeout bounds the time from the end of a request's body to the answer.
	Timeout time.Duration `env:"PUBLISH_TIMEOUT, default=2s"`
	// MaxBody limits one body, in bytes.
	MaxBody int64 `env:"PUBLISH_MAX_BODY, default=1048576"`
	// OnMissingKey is refuse, or generate to give a request without an Idempotency-Key a random ID.
	OnMissingKey string `env:"PUBLISH_ON_MISSING_KEY, default=refuse"`
	// Linger is how long publishing continues after SIGTERM, once the queues are drained.
	Linger time.Duration `env:"PUBLISH_LINGER, default=0s"`

	Outbox Outbox
	// OutboxUnroutedOK lists the targets whose outbox rows are discarded if no queue takes them. Default: none.
	OutboxUnroutedOK PublishTargets `env:"PUBLISH_TABLE_UNROUTED_OK"`
}

// Enabled reports whether the service may publish anything.
func (p *Publish) Enabled() bool { return len(p.To) > 0 }

// GeneratesKeys reports whether a request may omit its Idempotency-Key.
func (p *Publish) GeneratesKeys() bool { return p.OnMissingKey == "generate" }

// BodyMemory returns how many bytes the bodies of all requests may have together.
func (p *Publish) BodyMemory() int64 {
	const largestBodiesAtOnce = 16
	return largestBodiesAtOnce * p.MaxBody
}

// PublishesOnly reports whether the process consumes no queue, and so needs neither a store nor a service.
func (c *Config) PublishesOnly() bool { return c.Publish.Enabled() && len(c.QueueNames) == 0 }

// dropPublishVariables removes the PUBLISH_ variables, which may be another program's if PUBLISH_TO is unset.
// A misspelling of PUBLISH_TO stays, so that it is reported as an unknown variable.
func (e *environment) dropPublishVariables() {
	const maxTypoDistance = 1

	for name := range e.vars {
		if strings.HasPrefix(name, "PUBLISH_") && levenshtein.ComputeDistance(name, "PUBLISH_TO") > maxTypoDistance {
			delete(e.vars, name)
		}
	}
}

// checkPublish validates the PUBLISH_ settings. A process without queues needs no store, so its store settings are
// replaced with a memory store, which stays empty.
func (c *Config) checkPublish(env *environment) {
	env.report(c.validatePublish()...)
	c.checkOutbox(env)
	c.Warnings = append(c.Warnings, tokenWarnings("PUBLISH_TOKEN", c.Publish.Token)...)

	if len(c.QueueNames) == 0 {
		c.Dedup = dedup.Config{Store: dedup.StoreMemory}
		if env.isSet("FORWARD_URL") {
			c.warnf("FORWARD_URL is set, but QUEUES is not: this process only publishes")
		}
	}
}

// validatePublish returns the problems of the settings for POST /publish.
func (c *Config) validatePublish() errorList {
	const largestMessage = 512 << 20 // the upper limit of RabbitMQ's max_message_size

	publish := &c.Publish
	problems := validateToken("PUBLISH_TOKEN", publish.Token)

	if publish.Timeout < 10*time.Millisecond || publish.Timeout > 10*time.Minute {
		problems.addf("PUBLISH_TIMEOUT: %v is out of range: 10ms to 10m", publish.Timeout)
	}
	if publish.MaxBody < 1 || publish.MaxBody > largestMessage {
		problems.addf("PUBLISH_MAX_BODY: %d is out of range: 1 to %d bytes", publish.MaxBody, largestMessage)
	}
	if publish.OnMissingKey != "refuse" && !publish.GeneratesKeys() {
		problems.addf("PUBLISH_ON_MISSING_KEY: %q is not one of refuse, generate", publish.OnMissingKey)
	}

	host, _, err := net.SplitHostPort(c.SidecarAddr)
	exposed := err == nil && !IsLoopback(host)
	if exposed && publish.Token == "" {
		problems.addf("PUBLISH_TOKEN: is required, because other machines can reach SIDECAR_ADDR=%s: "+
			"set it, or use a loopback address", c.SidecarAddr)
	}
	return problems
}

// checkLinger needs the derived SHUTDOWN_GRACE.
func (c *Config) checkLinger(env *environment) {
	_, publishes := env.Lookup("PUBLISH_TO")
	linger := c.Publish.Linger

	if publishes && (linger < 0 || linger >= c.ShutdownGrace) {
		env.problem("PUBLISH_LINGER", "%v is out of range: at least 0s, and shorter than SHUTDOWN_GRACE = %v", linger, c.ShutdownGrace)
	}
}
