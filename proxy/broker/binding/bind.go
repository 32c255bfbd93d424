package binding

import (
	"fmt"
	"strings"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/config"
)

// bind adds one binding. It has a channel of its own, which a refusal closes.
func bind(conn *broker.Connection, queue string, binding config.Binding) error {
	const noWait = false

	return broker.WithChannel(conn, func(ch *broker.Channel) error {
		return explain(ch.QueueBind(queue, binding.Key, binding.Exchange, noWait, nil))
	})
}

// explain says what to do about the refusal of a binding. err may be nil.
func explain(err error) error {
	switch {
	case err == nil:
		return nil
	case IsExchangeMissing(err):
		return fmt.Errorf("broker said: %w; declare the exchange, or correct RABBITMQ_BIND", err)
	case broker.HasCode(err, broker.InternalError):
		return fmt.Errorf("broker said: %w; check that a majority of its nodes is running", err)
	case strings.Contains(err.Error(), "access to topic '"):
		return fmt.Errorf("broker said: %w; allow this key in the read pattern of the user's topic permission "+
			"(set_topic_permissions of rabbitmqctl), or in the token's scope", err)
	case strings.Contains(err.Error(), "access to queue '"):
		return broker.ExplainOn(broker.AccessWrite, err)
	default:
		return broker.ExplainOn(broker.AccessRead, err)
	}
}

// IsExchangeMissing reports whether the broker has answered that an exchange does not exist.
func IsExchangeMissing(err error) bool {
	return broker.HasCode(err, broker.NotFound) && strings.Contains(err.Error(), "no exchange '")
}

// ProbeQueue fails if the user lacks the write permission on a queue, which binding it needs. It binds nothing: it asks
// for a binding to the default exchange, which RabbitMQ refuses right after it has checked that permission.
func ProbeQueue(conn *broker.Connection, queue string) error {
	return onlyPermission(bind(conn, queue, config.Binding{}))
}

// ProbeExchange fails if the user lacks the read permission on an exchange, which binding to it needs. A permission
// covers queues and exchanges alike, so the probe tries to read a queue of that name.
func ProbeExchange(conn *broker.Connection, exchange string) error {
	_, err := broker.QueueType(conn, exchange)
	return onlyPermission(err)
}

func onlyPermission(err error) error {
	if broker.EndReasonOf(err) != broker.EndPermission {
		return nil
	}
	return err
}
