package policy

import (
	"context"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/config"
)

// ReadSourceLimits returns the limits of a source queue, for a command. It leaves out what it cannot read: policies need
// the management API, and arguments need that API or the configure permission.
func ReadSourceLimits(ctx context.Context, cfg *config.Config, queue *config.Queue, conn *broker.Connection) Limits {
	reading := readBriefly(ctx, cfg, queue)
	version := broker.VersionNumber(broker.ServerVersion(conn))

	declared := Declared{Name: queue.Name}
	if !reading.Knows(queue.Name) {
		declared = readArguments(conn, queue.Name)
	}

	possible, guessed := reading.rulesOf(declared, version)
	return limitsOf(reading, possible, guessed)
}

// readArguments returns as much of a queue's declaration as AMQP shows.
func readArguments(conn *broker.Connection, queue string) Declared {
	queueType, err := broker.QueueType(conn, queue)
	if err != nil {
		return Declared{Name: queue}
	}

	declaration, err := broker.ReadDeclaration(conn, queue, queueType)
	if err != nil {
		return Declared{Name: queue, Type: queueType}
	}
	return Declared{Name: queue, Type: queueType, Declaration: declaration}
}
