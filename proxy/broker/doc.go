// Package broker connects to RabbitMQ and explains its errors.
//
// Only this package and those below it import the AMQP library. The library's automatic recovery is not used: it
// reopens a channel with delivery tags that restart at 1, so the ack of an old delivery would settle a new one.
//
// If the broker closes a shared connection because of one queue, the messages of all its queues return once. That queue
// then gets a connection of its own.
//
// "Memory" in this package is the process's own. For the broker's memory and disk alarms, see
// proxy/internal/rabbit/publishconn/alarm.go.
package broker
