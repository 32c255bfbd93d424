// Package binding keeps the bindings of RABBITMQ_BIND, and makes that of a dead-letter queue. It only adds bindings:
// another replica or program may rely on any that it finds.
// It declares no exchange, because a publisher that declares it with other flags would be refused.
//
// AMQP neither lists bindings nor reports that one is gone. So a [Keeper] binds again and again, which the broker
// accepts for a binding that exists.
//
// With hundreds of queues, that costs the broker a few percent of a core. On RabbitMQ 4.3, each repeat also emits the
// event binding.created, which an audit of the broker's events must filter out.
package binding
