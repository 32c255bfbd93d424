package dedup

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

var (
	durableRun  = Server{Told: true, RunID: "1", AppendOnly: true}
	volatileRun = Server{Told: true, RunID: "1", Volatile: true, Uptime: youngTime}
	youngRun    = Server{Told: true, RunID: "2", Volatile: true, Uptime: youngTime - time.Second}
	silentRun   = Server{} // it refuses INFO
)

func inVirtualTime(t *testing.T, name string, test func(*testing.T)) {
	t.Run(name, func(t *testing.T) { synctest.Test(t, test) })
}

func TestOnlyAYoungVolatileRedisMayHaveForgottenSenders(t *testing.T) {
	for name, c := range map[string]struct {
		run  Server
		want int
	}{
		"young":               {youngRun, heldByUnknown},
		"without INFO":        {silentRun, heldByUnknown},
		"older than an hour":  {volatileRun, 0},
		"an append-only file": {durableRun, 0},
	} {
		inVirtualTime(t, name, func(t *testing.T) {
			l := newListServer(c.run)
			first := l.start(t, "first")
			wantEqual(t, "in doubt", c.want, inDoubt(t, first))

			l.pass(t, doubtTime, true)
			wantEqual(t, "in doubt until the broker has returned all", c.want, inDoubt(t, first))

			l.pass(t, heartbeatTime, true)
			wantEqual(t, "in doubt at a later start", 0, inDoubt(t, l.start(t, "second")))
		})
	}
}

// Catches: a process with 500 queues, whose canaries evict its own from Redis's scripts without end.
func TestAQueueGetsACanaryOnlyWhereItIsMissed(t *testing.T) {
	for run, want := range map[Server]bool{youngRun: true, silentRun: true, volatileRun: false, durableRun: false} {
		synctest.Test(t, func(t *testing.T) {
			l := newListServer(run)
			replica := l.start(t, "first")

			isPlanted, err := replica.restorer.backend.hasCanary(t.Context(), replica.key, queueCanary(replica.key, run))
			must(t, err)
			wantEqual(t, fmt.Sprintf("a canary on %+v", run), want, isPlanted)
		})
	}
}

func TestACanaryFromASnapshotDoesNotVouchForTheList(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newListServer(volatileRun)
		l.kill(l.start(t, "dead"))

		l.run = youngRun // Redis 6.2 has kept its scripts

		wantEqual(t, "in doubt", heldByUnknown, inDoubt(t, l.start(t, "next")))
	})
}

func TestASurvivorRemembersTheLinesThatRedisHasLost(t *testing.T) {
	for name, hasSnapshot := range map[string]bool{"empty": false, "an old snapshot": true} {
		inVirtualTime(t, name, func(t *testing.T) {
			l := newListServer(volatileRun)
			survivor := l.start(t, "survivor")
			snapshot := senderList{}
			if hasSnapshot {
				snapshot = maps.Clone(l.list)
			}
			dead := l.start(t, "dead")
			l.pass(t, heartbeatTime, true)

			l.kill(dead)
			l.run = youngRun
			l.restart(snapshot)
			wantEqual(t, "in doubt before the next heartbeat", heldBySender, inDoubt(t, survivor))

			wantEqual(t, "waits for the disk", !hasSnapshot, beat(t, survivor) == syncTime)
			wantEqual(t, "in doubt at a start", heldBySender, inDoubt(t, l.start(t, "next")))
		})
	}
}

func TestACleanRestartBringsBackNoReplicaThatHasLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newListServer(durableRun)
		leaves, stays := l.start(t, "leaves"), l.start(t, "stays")
		must(t, leaves.Leave(t.Context()))
		l.kill(leaves)

		l.restart(l.list)

		wantEqual(t, "the wait", time.Duration(0), beat(t, stays))
		wantEqual(t, "the list", []string{"stays"}, l.names())
	})
}

func TestALineThatStandsStillIsRemoved(t *testing.T) {
	for name, c := range map[string]struct {
		run                  Server
		withRedis, consuming bool
		after                time.Duration
	}{
		"Redis has outlived it":         {run: durableRun, after: SenderLease},
		"Redis refuses INFO":            {run: silentRun, after: SenderLease},
		"Redis can yet lose its claims": {run: volatileRun, consuming: true, after: doubtTime + heartbeatTime},
		"it has died with Redis":        {run: durableRun, withRedis: true, consuming: true, after: doubtTime + heartbeatTime},
	} {
		inVirtualTime(t, name, func(t *testing.T) {
			l := newListServer(c.run)
			l.kill(l.start(t, "dead"))
			if c.withRedis {
				l.restart(l.list)
			}
			l.start(t, "alive")

			l.pass(t, c.after-heartbeatTime, c.consuming)
			wantEqual(t, "is listed just before", true, slices.Contains(l.names(), "dead"))

			l.pass(t, heartbeatTime, c.consuming)
			wantEqual(t, "is listed", false, slices.Contains(l.names(), "dead"))
		})
	}
}

func TestTheDoubtOutlastsAPauseAndAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newListServer(durableRun)
		dead, survivor := l.start(t, "dead"), l.start(t, "survivor")

		l.kill(dead)
		l.isDown = true
		l.pass(t, time.Hour, true)
		l.restart(l.list)
		l.pass(t, time.Minute, true)
		wantEqual(t, "in doubt after an outage", heldBySender, inDoubt(t, survivor))

		l.pass(t, time.Hour, false)
		l.pass(t, time.Minute, true)
		wantEqual(t, "in doubt after a pause", heldBySender, inDoubt(t, survivor))
	})
}

func TestALineWithoutACounterStaysWhileItsReplicaChecksIn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newListServer(durableRun)
		old, storeless, sweeper := canaryMark+"old", l.start(t, "storeless"), l.start(t, "sweeper")
		storeless.opts.IgnoresLease = true
		l.list[old], l.canaries[old] = sender{name: old, held: heldBySender}, true
		l.kill(storeless)
		beat(t, storeless)

		peers := map[string]peer{old: {left: restoreLease}, "storeless": {left: restoreLease}}
		sweeper.restorer.lists["key"] = &listing{peers: peers}
		l.pass(t, time.Hour, true)
		wantEqual(t, "the list", []string{old, "storeless", "sweeper"}, l.names())

		clear(peers)
		l.pass(t, SenderLease, true)
		wantEqual(t, "the list once they are silent", []string{"sweeper"}, l.names())
	})
}

func TestAnUnlistedReplicaWaitsForTheDisk(t *testing.T) {
	for name, unlist := range map[string]func(*testing.T, *listServer, *Senders){
		"it was cut off": func(t *testing.T, l *listServer, s *Senders) {
			l.kill(s)
			l.pass(t, SenderLease, true)
		},
		"it has rested": func(t *testing.T, _ *listServer, s *Senders) { must(t, s.Leave(t.Context())) },
		"it has lost the reply to its new line": func(t *testing.T, l *listServer, s *Senders) {
			must(t, s.Leave(t.Context()))
			l.dropReply = true
			_, err := s.Keep(t.Context(), true)
			wantError(t, "the heartbeat", err, "EOF")
		},
	} {
		inVirtualTime(t, name, func(t *testing.T) {
			l := newListServer(durableRun)
			replica := l.start(t, "replica")
			l.start(t, "other")

			unlist(t, l, replica)

			wantEqual(t, "the wait", syncTime, beat(t, replica))
			time.Sleep(syncTime)
			wantEqual(t, "the wait afterwards", time.Duration(0), beat(t, replica))
			wantEqual(t, "the list", []string{"other", "replica"}, l.names())
		})
	}
}

// Catches: a lease that is renewed by a write which the others cannot see, because it repeats one whose reply was lost.
func TestEachTryRaisesTheCounter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newListServer(durableRun)
		replica := l.start(t, "replica")
		l.dropReply = true
		_, err := replica.Keep(t.Context(), true)
		wantError(t, "the heartbeat", err, "EOF")
		before := l.list["replica"].counter

		beat(t, replica)

		wantEqual(t, "the counter has grown", true, l.list["replica"].counter > before)
	})
}

func TestARestingReplicaRemovesTheLineOfAKilledOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newListServer(durableRun)
		l.start(t, "dead")
		resting := l.start(t, "resting")

		time.Sleep(SenderLease)
		must(t, resting.Leave(t.Context()))

		wantEqual(t, "the lines", 0, len(l.list))
	})
}

func TestAnIdleHeartbeatIsOneCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newListServer(durableRun)
		l.start(t, "first")
		l.start(t, "second")
		l.calls = 0

		l.pass(t, 100*heartbeatTime, true)

		wantEqual(t, "calls", 2*100, l.calls)
	})
}

func TestARequeueMayBeDoubted(t *testing.T) {
	dieTogether := func(t *testing.T, l *listServer) {
		l.kill(l.start(t, "dead"))
		l.restart(l.list)
	}

	for name, c := range map[string]struct {
		run               Server
		happens           func(*testing.T, *listServer)
		inOutage, atAnEnd bool
	}{
		"all is well":         {durableRun, func(*testing.T, *listServer) {}, false, false},
		"no append-only file": {volatileRun, func(*testing.T, *listServer) {}, false, true},
		"Redis is away":       {durableRun, func(_ *testing.T, l *listServer) { l.isDown = true }, true, true},
		"a dead replica":      {durableRun, dieTogether, true, true},
		"a dead replica, and Redis syncs each write": {
			durableRun, func(t *testing.T, l *listServer) { dieTogether(t, l); l.policy = "always" }, false, false,
		},
	} {
		inVirtualTime(t, name, func(t *testing.T) {
			l := newListServer(c.run)
			replica := l.start(t, "replica")

			c.happens(t, l)

			wantEqual(t, "in an outage of the service", c.inOutage, replica.MayDoubt(t.Context(), false))
			wantEqual(t, "at a stop or a pause", c.atAnEnd, replica.MayDoubt(t.Context(), true))
		})
	}
}
