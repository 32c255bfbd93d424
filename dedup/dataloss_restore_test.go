//go:build servers

package dedup

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"rabbitonce/dedup/id"
)

// losses are the ways in which one server loses all records that are newer than its snapshot.
var losses = map[string]func(*testing.T, *redisServer){
	"a crash": crashAndStart,
	"a flush": func(t *testing.T, server *redisServer) { order(t, newClient(t, server), "FLUSHDB") },
}

// evictRecords lets the server evict all records of the queue orders.
func evictRecords(t *testing.T, server *redisServer) {
	client := newClient(t, server)
	order(t, client, "CONFIG SET maxmemory-policy volatile-ttl")
	order(t, client, "CONFIG SET maxmemory 4mb")
	for i := 0; len(client.Keys(t.Context(), "rabbitonce:orders:*").Val()) > 0; i++ {
		order(t, client, fmt.Sprint("SET cached-", i, " ", strings.Repeat("x", 50_000), " EX 7200"))
	}
	order(t, client, "CONFIG SET maxmemory 5mb")
}

func TestEvictedSuccessesAreWrittenOnArrival(t *testing.T) {
	t.Parallel()
	for name, losesCheckIn := range map[string]bool{"records": false, "also the check-in": true} {
		t.Run(name, func(t *testing.T) {
			server := newServer(t)
			client := newClient(t, server)
			replica := startRemembering(t, server.config())
			keys := replica.process("order", 20)
			replica.markDuring(forgetting(openStore(t, server.config()), keys[0]))

			evictRecords(t, server)
			if losesCheckIn {
				must(t, client.Del(t.Context(), id.CheckInKey(keys[0], 0)).Err())
			}
			wantEqual(t, "restored without a duplicate", 0, replica.mark())

			wantVerdicts(t, replica.Store, Claimed, keys[0])
			wantVerdicts(t, replica.Store, Done, keys[1:4]...)
			wantVerdicts(t, openStore(t, server.config()), Done, keys[1:4]...)
			wantEqual(t, "restored", 3, replica.mark())
		})
	}
}

func TestRestoreAfter(t *testing.T) {
	t.Parallel()
	for name, lose := range losses {
		t.Run(name+" and a renewal", func(t *testing.T) {
			server := newServer(t)
			replica := startRemembering(t, server.config())
			keys := replica.process("order", 300)
			replica.mark()

			lose(t, server)
			wantEqual(t, "restored", len(keys), replica.mark())
			wantVerdicts(t, openStore(t, server.config()), Done, keys...)
			must(t, everyKeyExpires(server))
		})

		t.Run(name+" and duplicates", func(t *testing.T) {
			server := newServer(t)
			replica := startRemembering(t, server.config())
			keys := replica.process("order", 100)

			lose(t, server)
			t.Run("claims", func(t *testing.T) {
				for _, key := range keys[:8] {
					t.Run(key, func(t *testing.T) {
						t.Parallel()
						wantVerdicts(t, replica.Store, Done, key)
					})
				}
			})
			wantVerdicts(t, openStore(t, server.config()), Done, keys...)
		})
	}
}

func TestARestoredRecordKeepsKindBodyAndExpiry(t *testing.T) {
	t.Parallel()
	server := newServer(t)
	ctx, client := t.Context(), newClient(t, server)
	replica := startRemembering(t, asDocumentedUser(t, server.config(), server))

	const answered, reported, expired = "rabbitonce:orders:answered", "rabbitonce:orders:reported", "rabbitonce:orders:expired"
	const kind = id.KindTag(1234)
	must(t, errOf(replica.SucceedAs(ctx, answered, Success{Status: 201, Fingerprint: payload, Kind: kind}, keep)))
	must(t, replica.Succeed(ctx, expired, 204, payload, time.Millisecond))

	job := claimRequest(reported)
	wantClaim(t, replica.Store, job, Claimed).Lease.Drop()
	must(t, errOf(replica.ReportDone(ctx, Job{Attempt: Attempt{Key: reported, Token: job.Token}, Kind: kind, Retention: keep})))

	before, errs := replica.LookAll(ctx, []string{answered, reported})
	must(t, firstError(errs))
	time.Sleep(time.Second) // shows in the expiry
	order(t, client, "FLUSHDB")

	otherBody := claimRequest(answered)
	otherBody.Fingerprint++
	wantClaim(t, replica.Store, otherBody, Conflict)
	wantEqual(t, "restored", 2, replica.mark())

	for _, was := range before {
		restored := wantClaim(t, replica.Store, claimRequest(was.Key), Done).Record
		wantEqual(t, was.Key, was.Record, restored)
		if left := client.PTTL(ctx, was.Key).Val(); left > keep-time.Second/2 || left < keep-patience {
			t.Errorf("%s expires in %v, a second after a success that is kept for %v", was.Key, left, keep)
		}
	}
	wantVerdicts(t, replica.Store, Claimed, expired)
}

func TestRestoringLeavesOtherMessagesAlone(t *testing.T) {
	t.Parallel()
	server := newServer(t)
	ctx, client := t.Context(), newClient(t, server)
	replica, other := startRemembering(t, server.config()), openStore(t, server.config())
	keys := replica.process("order", 4)

	order(t, client, "FLUSHDB")
	secondEvent := claimRequest(keys[0])
	secondEvent.Fingerprint++
	wantClaim(t, other, secondEvent, Claimed)
	must(t, other.Succeed(ctx, keys[1], 204, payload+1, keep))
	order(t, client, "RPUSH "+keys[2]+" foreign")

	wantEqual(t, "restored", 1, replica.mark())
	wantVerdicts(t, replica.Store, Conflict, keys[:2]...)
	wantEqual(t, "another program's key", "list", client.Type(ctx, keys[2]).Val())
}

// DEL stands for all that the replicas are not told of.
func TestOnlyWhatFollowsTheSurvivingCheckInIsWrittenUnasked(t *testing.T) {
	t.Parallel()

	t.Run("after a lossless restart", func(t *testing.T) {
		server := newServer(t, "--appendonly", "yes", "--appendfsync", "always")
		replica := startRemembering(t, server.config())
		keys := replica.process("order", 2)
		replica.mark()

		order(t, newClient(t, server), "DEL "+keys[0])
		crashAndStart(t, server)

		wantEqual(t, "restored", 0, replica.mark())
		wantVerdicts(t, openStore(t, server.config()), Claimed, keys[0])
	})

	t.Run("after a rollback", func(t *testing.T) {
		server := newServer(t)
		replica := startRemembering(t, server.config())
		deleted := replica.process("deleted", 1)[0]
		replica.mark()
		order(t, newClient(t, server), "DEL "+deleted)
		order(t, newClient(t, server), "SAVE")
		lost := replica.process("lost", 3)
		replica.mark()

		crashAndStart(t, server)

		wantEqual(t, "restored", len(lost), replica.mark())
		wantVerdicts(t, replica.Store, Done, lost...)
		wantVerdicts(t, openStore(t, server.config()), Claimed, deleted)
	})
}

func TestAFailoverThatKeepsTheLastMarkerIsRepairedToo(t *testing.T) {
	t.Parallel()
	server := newServer(t)
	replica := startRemembering(t, server.config())
	order(t, newClient(t, server), "SAVE")
	keys := replica.process("order", 3)

	crashAndStart(t, server)

	wantVerdicts(t, replica.Store, Done, keys...)
}

func TestForgetLastsThrough(t *testing.T) {
	t.Parallel()
	for name, lose := range losses {
		t.Run(name, func(t *testing.T) {
			server := newServer(t)
			replica := startRemembering(t, server.config())
			keys := replica.process("order", 12)

			replica.markDuring(forgetting(openStore(t, asDocumentedUser(t, server.config(), server)), keys[1]))
			lose(t, server)

			wantEqual(t, "restored", len(keys)-1, replica.mark())
			wantVerdicts(t, replica.Store, Claimed, keys[1])
		})
	}
}

func TestForgettingAShortListLeavesTheOtherSuccessesProtected(t *testing.T) {
	t.Parallel()
	server := newServer(t)
	replica, operator := startRemembering(t, server.config()), openStore(t, server.config())
	keys := replica.process("order", 100)

	replica.markDuring(func(ctx context.Context) error {
		seen, errs := operator.LookAll(ctx, keys[:5])
		return errors.Join(firstError(errs), errOf(operator.ForgetAll(ctx, seen)))
	})

	crashAndStart(t, server)
	wantEqual(t, "restored", 95, replica.mark())
	wantVerdicts(t, replica.Store, Claimed, keys[:5]...)
	wantVerdicts(t, replica.Store, Done, keys[5:]...)
}

func TestForgettingManyPagesWaitsOnlyTwice(t *testing.T) {
	t.Parallel()
	server := newServer(t)
	ctx := t.Context()
	replica, operator := startRemembering(t, server.config()), openStore(t, server.config())
	const otherQueue = "rabbitonce:invoices:1"
	must(t, replica.Succeed(ctx, otherQueue, 204, payload, keep))
	keys := replica.process("order", 4)
	time.Sleep(100 * time.Millisecond) // a record's time is an estimate, which can be ahead

	forgetAll := func(keys []string) func(context.Context) error {
		return func(ctx context.Context) error {
			seen, errs := operator.LookAll(ctx, keys)
			return errors.Join(firstError(errs), errOf(operator.ForgetAll(ctx, seen)))
		}
	}
	replica.markDuring(forgetAll(keys[:1]))
	replica.markDuring(forgetAll(keys[1:2]))

	withoutReplica, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	must(t, forgetAll(keys[2:])(withoutReplica))

	newer := replica.process("newer", 1)
	replica.markDuring(forgetAll(newer))

	crashAndStart(t, server)
	wantEqual(t, "restored", 1, replica.mark())
	wantVerdicts(t, replica.Store, Done, otherQueue)
	wantVerdicts(t, replica.Store, Claimed, append(keys, newer...)...)
}

func TestForgetOutwaitsAReplicaThatIsCutOff(t *testing.T) {
	t.Parallel()
	server := newServer(t)
	replica := startRemembering(t, server.config())
	key := replica.process("order", 1)[0]

	replica.restorer.lease = time.Second
	began := time.Now()
	replica.mark()
	must(t, forgetting(openStore(t, server.config()), key)(t.Context()))
	if waited := time.Since(began); waited < time.Second-time.Millisecond {
		t.Errorf("the record was deleted after %v, while the replica could still write it", waited)
	}

	crashAndStart(t, server)
	wantEqual(t, "restored", 0, replica.mark())
	wantVerdicts(t, replica.Store, Claimed, key)
}

func TestAnInterruptedForgetDeletesNothing(t *testing.T) {
	t.Parallel()
	server := newServer(t)
	replica, operator := startRemembering(t, server.config()), openStore(t, server.config())
	key := replica.process("order", 1)[0]

	ctx, cancel := context.WithTimeout(t.Context(), 3*recallPollInterval)
	defer cancel()
	if err := forgetting(operator, key)(ctx); err == nil {
		t.Error("forget did not wait for the replica")
	}
	wantVerdicts(t, operator, Done, key)

	must(t, replica.StopRestoring(t.Context()))
	replica.mark()
	ctx, cancel = context.WithTimeout(t.Context(), patience)
	defer cancel()
	must(t, forgetting(operator, key)(ctx))

	crashAndStart(t, server)
	wantVerdicts(t, replica.Store, Claimed, key)
}

func TestAReplicaThatMissedARecallDropsAllSuccesses(t *testing.T) {
	t.Parallel()
	server := newServer(t)
	replica, operator := startRemembering(t, server.config()), openStore(t, server.config())
	keys := replica.process("order", 2)

	list := id.CheckInKey(keys[0], 0)
	order(t, newClient(t, server), "DEL "+list) // so that no recall waits for the replica
	for range 2 {
		_, _, err := operator.restorer.backend.postRecall(t.Context(), list, scopeOfKeys("another key"), 0)
		must(t, err)
	}
	replica.mark()

	crashAndStart(t, server)
	wantEqual(t, "restored", 0, replica.mark())
}

func TestForgetWorksOnAFullServer(t *testing.T) {
	t.Parallel()
	server := newServer(t)
	operator := openStore(t, server.config())
	const key = "rabbitonce:orders:1"
	must(t, operator.Succeed(t.Context(), key, 204, payload, keep))

	order(t, newClient(t, server), "CONFIG SET maxmemory 1")

	must(t, forgetting(operator, key)(t.Context()))
}

func TestForgetOnAFullServerSaysToOutwaitTheReplicas(t *testing.T) {
	t.Parallel()
	server := newServer(t)
	replica, operator := startRemembering(t, server.config()), openStore(t, server.config())
	key := replica.process("order", 1)[0]

	order(t, newClient(t, server), "CONFIG SET maxmemory 1")

	if err := forgetting(operator, key)(t.Context()); err == nil || !strings.Contains(err.Error(), "try again in five minutes") {
		t.Errorf("got %v, want the advice to try again", err)
	}
}
