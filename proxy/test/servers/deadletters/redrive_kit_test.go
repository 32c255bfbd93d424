//go:build e2e

package deadletters

import (
	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
)

var rejecting = fixture.RetryPolicy.With(fixture.Env{"DEADLETTER_MODE": "reject"})

// startRedrive starts the command and does not wait for it.
func startRedrive(d *fixture.Deployment, settings fixture.Env, flags ...string) *fixture.Replica {
	d.Helper()
	return d.Launch(fixture.Shared.Binary, d.Settings(settings), append([]string{"redrive", d.Queue}, flags...)...)
}

// wantQueueHolds wants these messages in a queue, in this order, and takes them.
func wantQueueHolds(d *fixture.Deployment, queue string, ids ...string) {
	d.Helper()
	must.Equal(d, "in queue "+queue, ids, fixture.MessageIDs(append(d.Take(queue, len(ids)), d.Drain(queue)...)))
}
