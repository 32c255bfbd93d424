//go:build servers

package dedup

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"rabbitonce/dedup/id"
)

// An ending leaves a record of a claim, and names the verdict that a duplicate then gets.
type ending struct {
	end     func(*Store, *Lease) (Settlement, error)
	verdict Verdict
}

// endings are the records that stand for work that is done, or may be.
var endings = map[string]ending{
	"a success":         {func(s *Store, l *Lease) (Settlement, error) { defer l.Drop(); return Applied, succeedUnder(s, l, 204) }, Done},
	"a running request": {func(*Store, *Lease) (Settlement, error) { return Applied, nil }, Busy},
	"an unknown dead letter": {func(s *Store, l *Lease) (Settlement, error) {
		return s.Bury(context.Background(), l, ReasonUnknownOutcome, NewDeadID(), true)
	}, Dead},
	"an unknown retry": {func(s *Store, l *Lease) (Settlement, error) {
		return s.Wait(context.Background(), l, time.Hour, WaitUnknown)
	}, Waiting},
}

// leave claims an ID, ends the claim, and returns the key.
func (r remembering) leave(name string, e ending) string {
	r.t.Helper()
	key := id.Key("rabbitonce", "orders", id.ID{Value: name})

	settlement, err := e.end(r.Store, eventually(r.t, r.Store, claimRequest(key), Claimed).Lease)
	must(r.t, err)
	wantEqual(r.t, "settlement", Applied, settlement)
	return key
}

// age lets time pass for the replica's listing and leases, as in an outage.
func (r remembering) age(d time.Duration) {
	r.restorer.mu.Lock()
	r.restorer.listedUntil = r.restorer.listedUntil.Add(-d)
	r.restorer.mu.Unlock()

	for _, claim := range r.renewer.knownClaims() {
		claim.lease.mu.Lock()
		claim.lease.end = claim.lease.end.Add(-d)
		claim.lease.mu.Unlock()
	}
	r.renewer.checkLeases()
}

// Catches: the first replica that is back takes the duplicates of the others' work.
func TestNoReplicaClaimsWhatAnotherIsAboutToWriteAgain(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		outage   time.Duration
		snapshot bool
	}{
		"empty after 5 seconds":            {outage: 5 * time.Second},
		"empty after 3 minutes":            {outage: 3 * time.Minute},
		"rolled back to the last check-in": {snapshot: true},
	} {
		t.Run(name, func(t *testing.T) {
			server := newServer(t)
			cfg := server.config()
			first, others := startRemembering(t, cfg), []remembering{startRemembering(t, cfg), startRemembering(t, cfg)}
			first.mark()
			if c.snapshot {
				order(t, newClient(t, server), "SAVE")
			}

			want := map[string]Verdict{}
			for i, replica := range others {
				for name, e := range endings {
					want[replica.leave(fmt.Sprint(name, i), e)] = e.verdict
				}
				replica.age(c.outage)
			}
			first.age(c.outage)
			crashAndStart(t, server)

			var duplicates sync.WaitGroup
			for key, verdict := range want {
				duplicates.Go(func() {
					var claim Claim
					request := claimRequest(key)
					err := within(patience, func() (err error) { claim, err = first.Claim(t.Context(), request); return err })
					if err != nil || claim.Verdict != verdict {
						t.Errorf("%s: %v, %v; want %v", key, claim.Verdict, err, verdict)
					}
				})
			}
			time.Sleep(500 * time.Millisecond) // the others are slower
			for _, replica := range others {
				replica.mark()
			}
			duplicates.Wait()
		})
	}
}

func TestTheWaitForAReplicaThatStaysAwayEnds(t *testing.T) {
	t.Parallel()
	server := newServer(t)
	startRemembering(t, server.config())
	replica := startRemembering(t, server.config())

	crashAndStart(t, server)
	began := time.Now()
	replica.process("order", 1)

	if waited := time.Since(began); waited < reconnectTime {
		t.Errorf("the claim was granted after %v", waited)
	}
	wantEqual(t, "later claims wait", false, replica.restorer.awaitsPeers.Load())
}

func TestNothingWaitsWithoutALoss(t *testing.T) {
	t.Parallel()
	for name, disturb := range map[string]func(*testing.T, *redisServer){
		"a broken connection": func(t *testing.T, s *redisServer) { order(t, newClient(t, s), "CLIENT KILL TYPE normal") },
		"evicted scripts":     func(t *testing.T, s *redisServer) { order(t, newClient(t, s), "SCRIPT FLUSH") },
		"an evicted check-in": func(t *testing.T, s *redisServer) {
			evictRecords(t, s)
			order(t, newClient(t, s), "DEL "+id.CheckInKey("rabbitonce:", 0))
		},
	} {
		t.Run(name, func(t *testing.T) {
			server := newServer(t)
			startRemembering(t, server.config())
			replica := startRemembering(t, server.config())
			replica.process("order", 1)

			disturb(t, server)
			replica.mark()

			wantEqual(t, "claims wait", false, replica.restorer.awaitsPeers.Load())
		})
	}
}

func TestARequestOutlivesALoss(t *testing.T) {
	t.Parallel()
	for name, lose := range losses {
		t.Run(name, func(t *testing.T) {
			server := newServer(t)
			replica := startRemembering(t, server.config())
			run(t, replica.Store)
			request := claimRequest("rabbitonce:orders:1")
			held := wantClaim(t, replica.Store, request, Claimed)

			lose(t, server)
			held.Lease.mu.Lock()
			held.Lease.renewal.dueAt = time.Now() // so the renewal comes before any check-in
			endedAt := held.Lease.end
			held.Lease.mu.Unlock()
			replica.renewer.wake()

			must(t, within(patience, func() error {
				if !held.Lease.IsLost() && held.Lease.Left() < time.Until(endedAt)+time.Millisecond {
					return errors.New("not renewed yet")
				}
				return nil
			}))
			wantEqual(t, "lost", false, held.Lease.IsLost())

			busy := wantClaim(t, openStore(t, server.config()), claimRequest(request.Key), Busy)
			wantEqual(t, "the deadline has moved forward", false, busy.Record.Deadline.Before(held.Record.Deadline))
		})
	}
}

// Catches: a request whose unknown outcome finds no claim, so that its message is claimed as new and sent again.
func TestAnOutcomeIsRecordedAlthoughItsClaimWasLost(t *testing.T) {
	t.Parallel()
	for name, e := range endings {
		t.Run(name, func(t *testing.T) {
			server := newServer(t)
			replica := startRemembering(t, server.config())
			const key = "rabbitonce:orders:1"
			held := wantClaim(t, replica.Store, claimRequest(key), Claimed)
			replica.age(3 * time.Minute)

			order(t, newClient(t, server), "FLUSHDB")
			settlement, err := e.end(replica.Store, held.Lease)
			must(t, err)

			wantEqual(t, "settlement", Applied, settlement)
			replica.mark()
			wantVerdicts(t, openStore(t, server.config()), e.verdict, key)
		})
	}
}

func TestAReleasedClaimIsNotWrittenAgain(t *testing.T) {
	t.Parallel()
	server := newServer(t)
	replica := startRemembering(t, server.config())
	const key = "rabbitonce:orders:1"
	held := wantClaim(t, replica.Store, claimRequest(key), Claimed)

	must(t, server.kill())
	if _, err := replica.Release(t.Context(), held.Lease); err == nil {
		t.Fatal("the release has reached a server that is down")
	}
	must(t, server.start())

	wantEqual(t, "restored", 0, replica.mark())
}

func TestASuccessReplacesAnUnknownOutcomeThatWasWrittenAgain(t *testing.T) {
	t.Parallel()
	server := newServer(t)
	unsure, sure := startRemembering(t, server.config()), startRemembering(t, server.config())
	key := unsure.leave("order", endings["an unknown dead letter"])
	must(t, sure.Succeed(t.Context(), key, 204, payload, keep))

	for _, replicas := range [][]remembering{{unsure, sure}, {sure, unsure}} {
		crashAndStart(t, server)
		for _, replica := range replicas {
			replica.mark()
		}
		wantVerdicts(t, openStore(t, server.config()), Done, key)
	}
}

func TestAnUnknownOutcomeThatAnotherReplicaHasSettledStaysSettled(t *testing.T) {
	t.Parallel()
	server := newServer(t)
	ctx := t.Context()
	replica, other := startRemembering(t, server.config()), openStore(t, server.config())

	request := claimRequest("rabbitonce:orders:1")
	request.Deadline = time.Millisecond
	must(t, errOf(replica.Wait(ctx, wantClaim(t, replica.Store, request, Claimed).Lease, 0, WaitUnknown)))
	time.Sleep(200 * time.Millisecond) // a record's time is an estimate, which can be ahead

	// A lookup finds nothing, and the service rejects the message.
	retry, deadID := wantClaim(t, other, claimRequest(request.Key), Claimed).Lease, NewDeadID()
	must(t, errOf(other.Clear(ctx, retry)))
	must(t, errOf(other.Bury(ctx, retry, ReasonRejected, deadID, false)))
	must(t, other.Undead(ctx, request.Key, deadID))
	order(t, newClient(t, server), "CLIENT KILL TYPE normal")

	redriven := eventually(t, replica.Store, claimRequest(request.Key), Claimed)
	wantEqual(t, "ever unknown", false, redriven.Record.EverUnknown)
}

// DEL stands for a shard that has restarted empty, behind a proxy that has the check-in on another shard.
func TestASuccessWhoseKeyIsMissingIsLost(t *testing.T) {
	t.Parallel()
	server := newServer(t)
	replica := startRemembering(t, server.config())
	key := replica.process("order", 1)[0]
	replica.mark()

	order(t, newClient(t, server), "DEL "+key)

	wantVerdicts(t, replica.Store, Done, key)
	wantVerdicts(t, openStore(t, server.config()), Done, key)
}

// losingReply loses the reply to the next check-in.
type losingReply struct {
	restoringBackend
	hasLost bool
}

func (l *losingReply) checkIn(ctx context.Context, key string, c checkIn) (checkInReply, error) {
	found, err := l.restoringBackend.checkIn(ctx, key, c)
	if err != nil || l.hasLost {
		return found, err
	}

	l.hasLost = true
	return checkInReply{}, errors.New("the reply was lost")
}

func TestALossIsRepairedAlthoughTheReplyToItsCheckInWasLost(t *testing.T) {
	t.Parallel()
	server := newServer(t)
	replica := startRemembering(t, server.config())
	keys := replica.process("order", 10)
	replica.mark()

	order(t, newClient(t, server), "FLUSHDB")
	replica.restorer.backend = &losingReply{restoringBackend: replica.restorer.backend}

	wantEqual(t, "restored", len(keys), replica.mark())
}

func TestNoRecordComesBackAfterForget(t *testing.T) {
	t.Parallel()
	for name, e := range endings {
		t.Run(name, func(t *testing.T) {
			server := newServer(t)
			replica := startRemembering(t, server.config())
			forgotten, kept := replica.leave("forgotten", e), replica.leave("kept", e)

			replica.markDuring(forgetting(openStore(t, server.config()), forgotten))
			crashAndStart(t, server)

			wantEqual(t, "restored", 1, replica.mark())
			wantVerdicts(t, replica.Store, Claimed, forgotten)
			wantVerdicts(t, replica.Store, e.verdict, kept)
		})
	}
}

// Catches: a forced forget that never ends, because the claim is renewed during each of its waits.
func TestAClaimIsRecalledOnlyOnce(t *testing.T) {
	t.Parallel()
	server := newServer(t)
	replica, operator := startRemembering(t, server.config()), openStore(t, server.config())
	request := claimRequest("rabbitonce:orders:1")
	wantClaim(t, replica.Store, request, Claimed)
	seen, err := operator.Look(t.Context(), request.Key)
	must(t, err)

	request.Lease += time.Minute
	wantClaim(t, replica.Store, request, Claimed)
	replica.markDuring(func(ctx context.Context) error { return errOf(operator.Forget(ctx, seen)) })

	withoutReplica, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	must(t, forgetting(operator, request.Key)(withoutReplica))
}

func TestSeveralForgetsLeaveTheOtherRecordsProtected(t *testing.T) {
	t.Parallel()
	for name, forgetTwo := range map[string]func(*redisServer, remembering, []string){
		"at once": func(server *redisServer, replica remembering, keys []string) {
			ended := make(chan error, len(keys))
			for _, key := range keys {
				forget := forgetting(openStore(replica.t, server.config()), key)
				go func() { ended <- forget(replica.t.Context()) }()
			}
			time.Sleep(3 * recallPollInterval) // both have asked before the next check-in
			replica.markDuring(func(context.Context) error { return errors.Join(<-ended, <-ended) })
		},
		"around a snapshot": func(server *redisServer, replica remembering, keys []string) {
			replica.markDuring(forgetting(openStore(replica.t, server.config()), keys[0]))
			order(replica.t, newClient(replica.t, server), "SAVE")
			replica.markDuring(forgetting(openStore(replica.t, server.config()), keys[1]))
			crashAndStart(replica.t, server)
			replica.mark()
		},
	} {
		t.Run(name, func(t *testing.T) {
			server := newServer(t)
			replica := startRemembering(t, server.config())
			keys := replica.process("order", 20)

			forgetTwo(server, replica, keys[:2])
			order(t, newClient(t, server), "FLUSHDB")

			wantEqual(t, "restored", len(keys)-2, replica.mark())
			wantVerdicts(t, replica.Store, Claimed, keys[:2]...)
		})
	}
}

// Catches: an unknown outcome that comes back once the success that has settled it has expired.
func TestAnUnknownOutcomeDoesNotOutliveItsSuccess(t *testing.T) {
	t.Parallel()
	const key, retention = "rabbitonce:orders:1", time.Second

	for _, outcome := range []string{"an unknown dead letter", "an unknown retry"} {
		for moment, restartsFirst := range map[string]bool{"a restart before the expiry": true, "a restart after it": false} {
			t.Run(outcome+", "+moment, func(t *testing.T) {
				t.Parallel()
				server := newServer(t, syncsEverySecond...)
				replica, operator := startRemembering(t, server.config()), openStore(t, server.config())
				restart := func() { stopAndStart(t, server); replica.mark() }

				request := claimRequest(key)
				request.Retention = retention
				must(t, errOf(endings[outcome].end(replica.Store, wantClaim(t, replica.Store, request, Claimed).Lease)))
				must(t, operator.Succeed(t.Context(), key, 204, payload, retention))

				if restartsFirst {
					restart()
				}
				time.Sleep(2 * retention)
				if !restartsFirst {
					restart()
				}

				wantClaim(t, replica.Store, claimRequest(key), Claimed)
			})
		}
	}
}

func TestAnUnknownOutcomeIsWrittenAgainWithItsOwnExpiry(t *testing.T) {
	t.Parallel()
	server := newServer(t)
	replica := startRemembering(t, server.config())
	key := replica.leave("order", endings["an unknown dead letter"])

	crashAndStart(t, server)
	wantEqual(t, "restored", 1, replica.mark())

	left, err := newClient(t, server).PTTL(t.Context(), key).Result()
	must(t, err)
	wantEqual(t, "outlasts all but one of its retentions", true, left > UnknownRetention(keep)-keep)
}
