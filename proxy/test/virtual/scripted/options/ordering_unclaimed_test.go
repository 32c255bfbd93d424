package options

import (
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

// No record counts the attempts of a message without an ID, so the paused delivery has to keep the count.
func TestPauseOfAnOrderedQueueKeepsAttemptsWithoutAClaim(t *testing.T) {
	options := world.Options{
		Arguments: story.SingleActive,
		Environ:   []string{"ORDERING=queue", world.RetryUnknown, "DEDUP_ON_MISSING_ID=forward", "RETRY_BACKOFF=1m", "RETRY_MAX_ATTEMPTS=2"},
	}

	world.Run(t, options, func(t *testing.T, w *world.World) {
		w.Handle(func(world.Request) world.Reply { return world.Reply{Status: 500} })
		w.PublishTo(world.Queue, amqp.Publishing{Body: []byte("order")})
		r := w.Start("first")

		w.Until(5 * time.Second)
		r.SetPaused(true)
		w.Until(6 * time.Second)
		r.SetPaused(false)

		w.Until(30 * time.Second)
		w.Want("requests before the retry is due", len(w.Requests()), 1)

		w.Until(10 * time.Minute)
		w.Want("requests in all", len(w.Requests()), 2)
	})
}
