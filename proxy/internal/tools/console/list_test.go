package console_test

import (
	"testing"

	"rabbitonce/proxy/internal/dev/kit/world"
)

// A download has the address of its queue's list, but nothing to show there.
func TestTheListIsReadAfterASlowDownload(t *testing.T) {
	world.Run(t, world.Options{Latency: slowNetwork}, func(t *testing.T, w *world.World) {
		addDeadLetters(w, "rejected", "a")
		v := visit(t, w)

		v.open("/export?queue=orders").wants(200)
		download := v.FirstResultURL()

		v.open(ordersPage).wants(200, "1 dead letter is waiting")
		v.open(download).wants(200, "1 dead letter is waiting")
	})
}
