// Package dedup lets one of many processes work on a message ID, and records the result, so that duplicates are skipped.
// It needs no broker. Package forward can do the work, as an HTTP request.
//
// A [Store] keeps one [Record] for each ID, in Redis, an SQL database or memory. [NewMemory] returns one that needs no
// server, and [New] any other:
//
//	store, err := dedup.New(dedup.Config{Store: dedup.StoreRedis, RedisURL: "redis://127.0.0.1:6379/0"})
//	if err != nil {
//		log.Fatal(err)
//	}
//	defer store.Close()
//
// RedisURL is a [secure.Secret], which keeps it out of logs. If your URL is in a string, write secure.Secret(url), and
// import dedup/secure.
//
// Claim the ID, do the work, and record how it ended. Package dedup/id makes the key, with [id.Key]:
//
//	// once calls work unless the ID is claimed or finished. It reports whether the message is done, and may be acked.
//	func once(ctx context.Context, store *dedup.Store, messageID string, work func(context.Context) error) (bool, error) {
//		if id.IsMissing(messageID) { // all such messages would be duplicates of the first
//			return false, errors.New("the message has no ID")
//		}
//
//		request := dedup.ClaimRequest{
//			Key:       id.Key("shop", "orders", id.ID{Value: messageID}),
//			Token:     dedup.NewToken(),
//			Lease:     time.Minute,
//			Deadline:  time.Minute,    // by then the work has certainly ended
//			Retention: 48 * time.Hour, // how long duplicates are recognized
//		}
//
//		claim, err := store.Claim(ctx, request)
//		if err != nil {
//			return false, err
//		}
//		if claim.Verdict != dedup.Claimed {
//			return claim.Verdict == dedup.Done, nil
//		}
//		defer claim.Lease.Drop()
//
//		workCtx, cancel := context.WithTimeout(ctx, claim.Lease.DeadlineLeft())
//		defer cancel()
//
//		if workErr := work(workCtx); workErr != nil {
//			_, err = store.Wait(ctx, claim.Lease, 10*time.Second, dedup.WaitUnknown)
//			return false, errors.Join(workErr, err)
//		}
//
//		err = store.Succeed(ctx, request.Key, http.StatusNoContent, request.Fingerprint, request.Retention)
//		return err == nil, err
//	}
//
// Succeed stores the status only to show it later. The fingerprint may stay zero, unless you want [Conflict] reported.
//
// # Verdicts
//
// [Store.Claim] answers with one of these:
//
//   - [Claimed]: do the work, and then end the claim.
//   - [Done]: the work has succeeded before. Ack the message.
//   - [Busy], [Waiting]: another claim holds the ID, or its retry is not due. Keep the message, and claim again after
//     Claim.Wait.
//   - [Dead]: the ID was given up with [Store.Bury].
//   - [Conflict]: the ID was used with another body. This needs Compare and Fingerprint in the request.
//
// An error is never a verdict, because only the reply may have been lost. To learn the verdict, retry with the same [Token].
//
// # Ending a claim
//
//   - The work succeeded: call [Store.Succeed] until it returns nil, and then [Lease.Drop]. The example tries only once.
//     If that fails, the work is repeated after the claim has run out.
//   - It failed, or was put off: call [Store.Wait] with [WaitFailed] or [WaitDeferred], and the delay until the retry.
//   - It may have been done, as after a timeout: call [Store.Wait] with [WaitUnknown]. The retry then also waits for
//     the deadline. The example treats every error as this case, which is the safest.
//   - It never began: call [Store.Release].
//   - It can never succeed: call [Store.Bury].
//
// If a process dies, its claim is granted to another once both the lease and the deadline have passed. Work can thus
// run twice, after a crash or an unknown outcome. Claim.Record.EverUnknown tells the next attempt so.
//
// # Life cycle
//
// [New] does not connect; operations connect on demand. [Store.Close] waits for those in flight.
//
// Start [Store.Run] in a goroutine if work can outlast its lease, or if the store is a database. Run renews the leases and
// removes a database's expired rows until its context ends, and then closes the store.
//
// # Guarantees
//
//   - While a [Lease] has time left, no other claim on its record is granted. The exception is work that runs in the
//     background as a [Job], whose claim any process can end by reporting its result.
//   - After Succeed returned nil, no claim on the ID is granted until the record expires.
//   - Every operation is one atomic step on one key, timed by the store's clock.
//   - Concurrent operations on one key run in any order. Sequential operations keep their order, except that an
//     operation which returned an error may still take effect later.
//
// The guarantees require a store that loses no acknowledged write. A failover can lose writes; Config.WaitReplicas or a
// synchronous standby protects successes against that. If the store's clock jumps forward past the end of a lease, that
// claim can be granted to another process while its work still runs.
package dedup
