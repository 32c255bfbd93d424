package story

import (
	"context"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/body/jq"
	"rabbitonce/proxy/test/kit/world"
)

// Deliver publishes messages, and waits for a minute.
func Deliver(w *world.World, messages ...amqp.Publishing) {
	w.PublishTo(world.Queue, messages...)
	time.Sleep(time.Minute)
}

// PublishThenWait publishes the IDs, and lets time pass.
func PublishThenWait(w *world.World, pause time.Duration, ids ...string) {
	w.Publish(ids...)
	time.Sleep(pause)
}

// PublishExpiring publishes a message with an expiration, in milliseconds.
func PublishExpiring(w *world.World, id, expiration string) {
	m := world.Message(id)
	m.Expiration = expiration
	w.PublishTo(world.Queue, m)
}

// WithBodyOnly returns a message without an ID or any other property.
func WithBodyOnly(body string) amqp.Publishing { return amqp.Publishing{Body: []byte(body)} }

// MessageWithBody returns a message with only an ID and a body.
func MessageWithBody(id, body string) amqp.Publishing {
	return amqp.Publishing{MessageId: id, Body: []byte(body)}
}

// ObserveMode is the setting under which duplicates are counted and sent.
const ObserveMode = "DEDUP_MODE=observe"

// SlowProgram takes seven seconds to read each variable.
type SlowProgram struct{ *jq.Program }

// RenderInTurn renders as the program does, only slowly.
func (p SlowProgram) RenderInTurn(
	ctx context.Context, latestStart, deadline time.Time, buffer, message []byte, valueOf func(string) string,
) ([]byte, error) {
	return p.Program.RenderInTurn(ctx, latestStart, deadline, buffer, message, func(name string) string {
		time.Sleep(7 * time.Second)
		return valueOf(name)
	})
}
