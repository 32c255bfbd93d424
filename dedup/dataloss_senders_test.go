//go:build servers

package dedup

import (
	"fmt"
	"strings"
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
		"the replica has left":  {syncsEverySecond, func(t *testing.T, s *redisServer, r sending) { r.unlist(); stopAndStart(t, s) }, 0},
		"it leaves before it has noticed the restart": {
			syncsEverySecond, func(t *testing.T, s *redisServer, r sending) { stopAndStart(t, s); r.unlist() }, 0,
		},
		"it leaves after its canary was evicted": {
			syncsEverySecond, func(t *testing.T, s *redisServer, r sending) { order(t, newClient(t, s), "SCRIPT FLUSH"); r.unlist() }, 0,
		},
		"Redis syncs each write, but not during a rewrite": {
			append([]string{"--no-appendfsync-on-rewrite", "yes"}, syncsEachWrite...),
			func(t *testing.T, s *redisServer, _ sending) { crashAndStart(t, s) }, heldBySender,
		},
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
	quick.known.Load().joinedAt = time.Now()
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

// unlist lets a replica leave the list, once Redis answers.
func (s sending) unlist() {
	s.t.Helper()
	must(s.t, within(patience, func() error { return s.Leave(s.t.Context()) }))
	wantEqual(s.t, "is listed", false, s.IsListed())
}

func TestWhatARedisTellsOfItsPersistence(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		args    []string
		rights  string
		doubted int
		canRest bool
	}{
		"its defaults":                {nil, "+config", senderOptions.UnknownHeld, false},
		"an append-only file":         {syncsEverySecond, "+config", 0, true},
		"the manual's user":           {syncsEverySecond, "on", 0, false},
		"only CONFIG shows that file": {syncsEverySecond, "-info +config", 0, true},
		"nothing shows it":            {syncsEverySecond, "-info", senderOptions.UnknownHeld, false},
	} {
		t.Run(name, func(t *testing.T) {
			server := newServer(t, c.args...)
			cfg := asDocumentedUser(t, server.config(), server)
			order(t, newClient(t, server), "ACL SETUSER rabbitonce "+c.rights)

			replica := startSending(t, cfg, "orders")

			wantEqual(t, "doubted", c.doubted, replica.redeliver(2*heldBySender))
			wantEqual(t, "can rest", c.canRest, replica.CanRest(t.Context()))
		})
	}
}

// Catches: a canary of the queue that outlives Redis's run, as the scripts of Redis 6.2 can.
func TestTheQueuesCanaryBelongsToOneRunOfRedis(t *testing.T) {
	t.Parallel()
	server := newServer(t)
	dead := startSending(t, server.config(), "orders")

	crashAndStart(t, server)
	must(t, newClient(t, server).ScriptLoad(t.Context(), canaryScript(queueCanary(dead.key, dead.server))).Err())

	wantEqual(t, "doubted", senderOptions.UnknownHeld, startSending(t, server.config(), "orders").redeliver(2*heldBySender))
}

// Catches: canaries of many queues that evict each other, and the replica's, on Redis 7.4 or later.
func TestManyQueuesKeepTheirCanaries(t *testing.T) {
	t.Parallel()
	const queues = 520
	server := newServer(t)
	replica := startSending(t, server.config(), "orders")
	for i := range queues {
		beat(t, NewSenders(replica.Store, "rabbitonce", fmt.Sprint("queue-", i), senderOptions))
	}

	for _, name := range []string{replica.Senders.restorer.name, queueCanary(replica.key, replica.server)} {
		isKept, err := replica.Senders.restorer.backend.hasCanary(t.Context(), replica.key, name)
		must(t, err)
		wantEqual(t, "has the canary "+name, true, isKept)
	}

	calls := parseInfoFields(newClient(t, server).Info(t.Context(), "commandstats").Val())
	loads := calls["cmdstat_script|load"] + calls["cmdstat_script"] // the latter in Redis 6
	wantEqual(t, "each is loaded once, also where none is evicted", true, strings.HasPrefix(loads, fmt.Sprint("calls=", 1+queues, ",")))
}

func TestAUserWhoMayNotLoadScriptsPlantsTheQueuesCanary(t *testing.T) {
	t.Parallel()
	server := newServer(t)
	replica := startSending(t, asDocumentedUser(t, server.config(), server), "orders")

	isPlanted, err := replica.Senders.restorer.backend.hasCanary(t.Context(), replica.key, queueCanary(replica.key, replica.server))
	must(t, err)
	wantEqual(t, "has the canary", true, isPlanted)
}

func TestRedisChangesAListAsItsImitationDoes(t *testing.T) {
	t.Parallel()
	const key = "rabbitonce:senders"
	server := newServer(t)
	backend, imitation := openStore(t, server.config()).restorer.backend, newListServer(durableRun)

	old, first, second := sender{"+old", 16, 0}, sender{"+a", 2, 1}, sender{"+a", 2, 10}
	must(t, newClient(t, server).Set(t.Context(), key, "+old 16\n", 0).Err()) // as 0.13.0 writes it
	imitation.list[old.name] = old

	for _, change := range []sendersChange{
		{ifListed: first, add: second},
		{add: first, restore: senderList{unknownSenders: {unknownSenders, 64, 1}, "+ab": {"+ab", 2, 1}}},
		{ifListed: first, add: second},
		{ifListed: first, remove: first.name},
		{ifListed: old, remove: old.name},
		{remove: unknownSenders},
		{remove: first.name},
		{},
	} {
		want, err := imitation.changeSenders(t.Context(), key, change)
		must(t, err)
		got, err := backend.changeSenders(t.Context(), key, change)
		must(t, err)
		wantEqual(t, fmt.Sprint("the list before ", change), fmt.Sprint(want), fmt.Sprint(got))
	}
}

func TestAUserWhoIsDeniedTheMarkersWorksWithoutTheList(t *testing.T) {
	t.Parallel()
	server := newServer(t)
	store := openStore(t, asDocumentedUser(t, server.config(), server))
	order(t, newClient(t, server), "ACL SETUSER rabbitonce resetkeys ~rabbitonce:orders*")
	replica := sending{remembering{store, t}, NewSenders(store, "rabbitonce", "orders", senderOptions), "orders"}

	beat(t, replica.Senders)

	wantEqual(t, "doubted", 0, replica.redeliver(1))
	wantEqual(t, "is listed", false, replica.IsListed())
}
