// Package binding keeps the bindings of RABBITMQ_BIND, and makes that of a dead-letter queue. It only adds bindings:
// another replica or program may rely on any that it finds.
// It declares no exchange, because a publisher that declares it with other flags would be refused.
//
// AMQP neither lists bindings nor reports that one is gone. So a [Keeper] binds again and again, which the broker
// accepts for a binding that exists.
package binding
