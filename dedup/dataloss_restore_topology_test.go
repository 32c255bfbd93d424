//go:build e2e

package dedup

import (
	"errors"
	"fmt"
	"testing"
)

func TestSuccessesSurviveAFailoverWithoutTheLatestWrites(t *testing.T) {
	t.Parallel()
	tr := newTrio(t)
	replica := startRemembering(t, asDocumentedUser(t, tr.config(), tr.primary, tr.replica))
	primary := newClient(t, tr.primary)

	// The link breaks, and the Redis replica cannot connect again.
	order(t, primary, "ACL SETUSER default -psync -sync")
	order(t, primary, "CLIENT KILL TYPE replica")
	keys := replica.process("order", 100)
	tr.killPrimary(t)

	wantVerdicts(t, replica.Store, Done, keys...)
	wantEqual(t, "restored", len(keys), replica.mark())
}

func TestSuccessesSurviveTheLossOfEachPrimaryOfACluster(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 0)
	cfg := asDocumentedUser(t, c.config(), c.nodes()...)
	replica, operator := startRemembering(t, cfg), openStore(t, cfg)
	keys := replica.process("order", 100)
	replica.markDuring(forgetting(operator, keys[0]))

	for _, primary := range c.primaries {
		must(t, errors.Join(primary.kill(), primary.start()))
		asDocumentedUser(t, cfg, primary)
		must(t, within(patience, c.complete))

		replica.mark()
		wantVerdicts(t, operator, Done, keys[1:]...)
	}

	wantEqual(t, "restored", len(keys)-1, replica.mark())
	wantVerdicts(t, replica.Store, Claimed, keys[0])
}

func TestAReplicaThatDiesInAFailoverRaisesDoubt(t *testing.T) {
	t.Parallel()
	tr := newTrio(t)
	cfg := asDocumentedUser(t, tr.config(), tr.primary, tr.replica)
	dead := startSending(t, cfg, "orders")
	must(t, within(patience, func() error { return newClient(t, tr.replica).Get(t.Context(), dead.key).Err() }))

	tr.killPrimary(t)

	// The servers are young, and have no append-only file.
	wantEqual(t, "doubted", heldBySender+senderOptions.UnknownHeld, startSending(t, cfg, "orders").redeliver(3*heldBySender))
}

func TestAReplicaThatDiesWithAnyPrimaryOfAClusterRaisesDoubt(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 0, "--appendonly", "yes", "--appendfsync", "always")

	for i, primary := range c.primaries {
		queue := fmt.Sprint("orders-", i)
		startSending(t, c.config(), queue)

		must(t, errors.Join(primary.kill(), primary.start()))
		must(t, within(patience, c.complete))

		wantEqual(t, "doubted", heldBySender, startSending(t, c.config(), queue).redeliver(2*heldBySender))
	}
}

func TestAClusterThatComesBackEmptyRaisesDoubt(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 0)
	startSending(t, c.config(), "orders")

	for _, primary := range c.primaries {
		must(t, errors.Join(primary.kill(), primary.start()))
	}
	must(t, within(patience, c.complete))

	wantEqual(t, "doubted", senderOptions.UnknownHeld, startSending(t, c.config(), "orders").redeliver(2*heldBySender))
}
