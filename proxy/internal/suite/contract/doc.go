// Package contract tests the built binary against its documented behaviour.
//
// With a real RabbitMQ, Redis and HTTP service, it checks requests, dead letters, message identity, configuration errors,
// probes, metrics and logs. Package e2e covers crashes and outages.
//
// The tests share one broker and one Redis, and each has its own queues and key prefix. Every replica must exit with code 0
// after SIGTERM, have no data race, log only valid JSON, and never reveal a password.
package contract
