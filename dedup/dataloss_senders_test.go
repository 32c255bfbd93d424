//go:build servers

package dedup

import (
	"fmt"
	"testing"
	"time"
)

var (
	syncsEverySecond = []string{"--appendonly", "yes", "--appendfsync", "everysec"}
	syncsEachWrite   = []string{"--appendonly", "yes", "--appendfsync", "always"}
)

// stopAndStart restarts a server with all its data. No replica can tell that from the loss of its last second.
func stopAndStart(t *testing.T, server *redisServer) {
	t.Helper()
	_ = newClient(t, server).Shutdown(t.Context()) // ends the connection
	crashAndStart(t, server)
}

func TestRedeliveriesAreDoubtedOnlyIfAReplicaHasDiedWithRedis(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		args    []string
		happens func(*testing.T, *redisServer, sending)
		doubted int
	}{
		"both die":              {syncsEverySecond, func(t *testing.T, s *redisServer, _ sending) { stopAndStart(t, s) }, heldBySender},
		"only the replica dies": {syncsEverySecond, func(*testing.T, *redisServer, sending) {}, 0},
		"the replica survives":  {syncsEverySecond, func(t *testing.T, s *redisServer, r sending) { stopAndStart(t, s); r.mark() }, 0},
		"the replica has left":  {syncsEverySecond, func(t *testing.T, s *redisServer, r sending) { r.Leave(); stopAndStart(t, s) }, 0},
		"it leaves before it has noticed the restart": {
			syncsEverySecond, func(t *testing.T, s *redisServer, r sending) { stopAndStart(t, s); r.Leave() }, 0,
		},
		"it leaves after its canary was evicted": {
			syncsEverySecond, func(t *testing.T, s *redisServer, r sending) { order(t, newClient(t, s), "SCRIPT FLUSH"); r.Leave() }, 0,
		},
		"it rests":               {syncsEverySecond, func(t *testing.T, s *redisServer, r sending) { r.rest(); stopAndStart(t, s) }, 0},
		"Redis comes back empty": {nil, func(t *testing.T, s *redisServer, _ sending) { crashAndStart(t, s) }, 0},
		"Redis syncs each write": {
			syncsEachWrite, func(t *testing.T, s *redisServer, _ sending) { crashAndStart(t, s) }, 0,
		},
	} {
		t.Run(name, func(t *testing.T) {
			server := newServer(t, c.args...)
			c.happens(t, server, startSending(t, server.config(), "orders"))

			wantEqual(t, "doubted", c.doubted, startSending(t, server.config(), "orders").redeliver(2*heldBySender))
			wantEqual(t, "doubted in another queue", 0, startSending(t, server.config(), "invoices").redeliver(1))
		})
	}
}

func TestEveryOneOfManyDeadReplicasCounts(t *testing.T) {
	t.Parallel()
	const replicas = 40
	server := newServer(t, syncsEverySecond...)
	for range replicas {
		startSending(t, server.config(), "orders")
	}

	stopAndStart(t, server)

	held, err := startSending(t, asDocumentedUser(t, server.config(), server), "orders").countLostClaims(t.Context(), map[string]bool{})
	must(t, err)
	wantEqual(t, "deliveries in doubt", replicas*heldBySender, held)
}

func TestAReplicaThatIsSlowToReconnectRaisesNoDoubt(t *testing.T) {
	t.Parallel()
	server := newServer(t, syncsEverySecond...)
	slow := startSending(t, server.config(), "orders")
	stopAndStart(t, server)

	quick := startSending(t, server.config(), "orders")
	quick.joinedAt.Store(new(time.Now()))
	request := claimRequest("rabbitonce:orders:1")
	granted := wantClaim(t, quick.Store, request, Claimed)

	answered := make(chan error, 1)
	go func() {
		isDoubted, err := quick.Doubt(t.Context(), request, granted.Lease)
		if isDoubted {
			err = fmt.Errorf("%s is doubted", request.Key)
		}
		answered <- err
	}()
	time.Sleep(2 * peerPollInterval)
	slow.mark()

	must(t, <-answered)
}

func TestReplicasWhoseCanariesAreEvictedInTurnRaiseNoDoubt(t *testing.T) {
	t.Parallel()
	server := newServer(t, syncsEverySecond...)
	peers := []sending{startSending(t, server.config(), "orders"), startSending(t, server.config(), "orders")}
	replica := startSending(t, server.config(), "orders")

	isBack := map[string]bool{}
	for i, peer := range peers {
		order(t, newClient(t, server), "SCRIPT FLUSH")
		peer.mark()

		held, err := replica.countLostClaims(t.Context(), isBack)
		must(t, err)
		wantEqual(t, "deliveries in doubt", (len(peers)-1-i)*heldBySender, held)
	}
}

// rest lets a replica rest that has made a claim.
func (s sending) rest() {
	must(s.t, s.Wake(s.t.Context()))
	s.Rest()
}

func TestARestingReplicaSendsOnlyOnceRedisHasSavedItsLine(t *testing.T) {
	t.Parallel()
	server := newServer(t, syncsEverySecond...)
	replica, other := startSending(t, server.config(), "orders"), startSending(t, server.config(), "orders")

	replica.rest()
	replica.keptAt = time.Time{}
	must(t, replica.Keep(t.Context(), false))
	wantEqual(t, "senders during the rest", 0, len(other.others()))

	began := time.Now()
	must(t, replica.Wake(t.Context()))
	wantEqual(t, "has waited for the disk", true, time.Since(began) >= syncTime)

	stopAndStart(t, server)
	wantEqual(t, "doubted", 2*heldBySender, startSending(t, server.config(), "orders").redeliver(3*heldBySender))
}

func TestAReplicaStaysListedIfRedisMayLoseMinutes(t *testing.T) {
	t.Parallel()
	server := newServer(t)
	replica := startSending(t, server.config(), "orders")

	replica.rest()

	wantEqual(t, "the senders", []string{replica.own.name}, startSending(t, server.config(), "orders").others())
}

func TestADeadReplicaIsUnlisted(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		withRedis, consuming bool
		after                time.Duration
		isListed             bool
	}{
		"soon if Redis has outlived it":      {after: sendersInterval},
		"not yet if it has died with Redis":  {withRedis: true, consuming: true, after: doubtTime / 2, isListed: true},
		"once its deliveries have come back": {withRedis: true, consuming: true, after: doubtTime},
		"never during a pause":               {withRedis: true, after: doubtTime, isListed: true},
	} {
		t.Run(name, func(t *testing.T) {
			server := newServer(t, syncsEverySecond...)
			dead, alive := startSending(t, server.config(), "orders"), startSending(t, server.config(), "orders")
			must(t, dead.StopRestoring(t.Context()))
			if c.withRedis {
				stopAndStart(t, server)
				alive.mark()
			}

			replica := startSending(t, server.config(), "orders")
			replica.keptAt = time.Time{}
			for name, since := range replica.goneSince {
				replica.goneSince[name] = since.Add(-c.after)
			}
			must(t, replica.Keep(t.Context(), c.consuming))

			want := []string{alive.own.name}
			if c.isListed {
				want = []string{dead.own.name, alive.own.name}
			}
			wantEqual(t, "the other senders", want, replica.others())
		})
	}
}

func TestASenderIsListedAgainAfterALossButNotAfterLeaving(t *testing.T) {
	t.Parallel()
	server := newServer(t)
	stays, leaves := startSending(t, server.config(), "orders"), startSending(t, server.config(), "orders")
	wantEqual(t, "has left", true, leaves.Leave())

	crashAndStart(t, server)
	for _, replica := range []sending{stays, leaves} {
		replica.mark()
		must(t, replica.Keep(t.Context(), true))
	}

	wantEqual(t, "the senders", []string{stays.own.name}, startSending(t, server.config(), "orders").others())
}

func TestAUserWhoIsDeniedTheMarkersWorksWithoutTheList(t *testing.T) {
	t.Parallel()
	server := newServer(t)
	store := openStore(t, asDocumentedUser(t, server.config(), server))
	order(t, newClient(t, server), "ACL SETUSER rabbitonce resetkeys ~rabbitonce:orders*")
	replica := sending{remembering{store, t}, NewSenders(store, "rabbitonce", "orders", heldBySender, func(int) {}), "orders"}

	must(t, replica.Keep(t.Context(), true))

	wantEqual(t, "doubted", 0, replica.redeliver(1))
	wantEqual(t, "has left", true, replica.Leave())
}
