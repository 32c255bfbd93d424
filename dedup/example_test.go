package dedup_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"net/http"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/dedup/id"
)

// once calls work unless the ID is claimed or finished. It reports whether the message is done, and may be acked.
func once(ctx context.Context, store *dedup.Store, messageID string, work func(context.Context) error) (bool, error) {
	if id.IsMissing(messageID) { // all such messages would be duplicates of the first
		return false, errors.New("the message has no ID")
	}

	request := dedup.ClaimRequest{
		Key:       id.Key("shop", "orders", id.ID{Value: messageID}),
		Token:     dedup.NewToken(),
		Lease:     time.Minute,
		Deadline:  time.Minute,    // by then the work has certainly ended
		Retention: 48 * time.Hour, // how long duplicates are recognized
	}

	claim, err := store.Claim(ctx, request)
	if err != nil {
		return false, err
	}
	if claim.Verdict != dedup.Claimed {
		return claim.Verdict == dedup.Done, nil
	}
	defer claim.Lease.Drop()

	workCtx, cancel := context.WithTimeout(ctx, claim.Lease.DeadlineLeft())
	defer cancel()

	if workErr := work(workCtx); workErr != nil {
		_, err = store.Wait(ctx, claim.Lease, 10*time.Second, dedup.WaitUnknown)
		return false, errors.Join(workErr, err)
	}

	err = store.Succeed(ctx, request.Key, http.StatusNoContent, request.Fingerprint, request.Retention)
	return err == nil, err
}

// A message arrives twice, and its work is done once. Another one fails, and its retry is not due yet.
func Example() {
	store := dedup.NewMemory()
	defer store.Close()

	for _, messageID := range []string{"order-17", "order-17", "order-18", "order-18"} {
		done, err := once(context.Background(), store, messageID, func(context.Context) error {
			fmt.Println("working on", messageID)
			if messageID == "order-18" {
				return errors.New("no answer")
			}
			return nil
		})

		fmt.Println(messageID, done, err)
	}

	// Output:
	// working on order-17
	// order-17 true <nil>
	// order-17 true <nil>
	// working on order-18
	// order-18 false no answer
	// order-18 false <nil>
}

// New does not connect, so it succeeds while the server is down.
func ExampleNew() {
	store, err := dedup.New(dedup.Config{Store: dedup.StoreRedis, RedisURL: "redis://127.0.0.1:6379/0"})
	if err != nil {
		log.Fatal(err)
	}
	defer store.Close()

	// Output:
}
