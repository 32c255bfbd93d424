package story

import (
	"runtime/debug"
	"slices"
	"strings"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/world"
)

// Block is the unit of sizes here.
const Block = 128 << 10

// StartWithRoom starts a replica with room for so many blocks of large messages, which is half of its memory limit. The limit is
// that of the whole test process for a moment, so a test that calls this must use world.RunSerially.
func StartWithRoom(w *world.World, blocks int64, settings ...string) *world.Replica {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(2 * blocks * Block))
	return w.Start("limited", settings...)
}

// sizedBody returns a body of this size that differs from ID to ID.
func sizedBody(id string, size int) string { return strings.Repeat(id+" ", size/len(id))[:size] }

// PublishSized publishes a body of this size for each ID.
func PublishSized(w *world.World, queue string, size int, ids ...string) {
	for _, id := range ids {
		w.PublishTo(queue, amqp.Publishing{MessageId: id, Body: []byte(sizedBody(id, size))})
	}
}

// WantWholeBodies wants each ID to have succeeded in its last request, and all its requests to have the body of PublishSized.
func WantWholeBodies(w *world.World, size int, ids ...string) {
	for _, id := range ids {
		requests := w.Requests(id)
		firstSuccess := slices.IndexFunc(requests, func(r world.Request) bool { return r.Status == 200 })
		isChanged := slices.ContainsFunc(requests, func(r world.Request) bool { return r.Body != sizedBody(id, size) })

		w.Want(id+" has succeeded last", len(requests) > 0 && firstSuccess == len(requests)-1, true)
		w.Want("a changed body of "+id, isChanged, false)
	}
}
