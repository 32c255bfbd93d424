package dedup

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/redis/go-redis/v9"
)

var errSlotMoving = errors.New("written to a primary, but DEDUP_WAIT_REPLICAS cannot be checked while the slot is moving")

// waitCommand returns the WAIT command for a batch, or nil if no request has to wait for replicas. Send the command on
// the same connection as the writes, because Redis counts the replicas that have that connection's writes.
func waitCommand(ctx context.Context, replicas int, batch []*request) *redis.IntCmd {
	if replicas == 0 {
		return nil
	}

	needed := slices.ContainsFunc(batch, func(req *request) bool { return req.op.waitForReplicas })
	if !needed {
		return nil
	}

	return redis.NewIntCmd(ctx, "WAIT", replicas, replicaTimeout.Milliseconds())
}

// checkReplicas reads the reply to WAIT, and fails the requests that too few replicas confirmed. A retry of such a
// request writes and waits again. wait is nil if the batch needed no WAIT.
func checkReplicas(wait *redis.IntCmd, required int, batch []*request) {
	if wait == nil {
		return
	}

	confirmed, err := wait.Result()
	if err != nil {
		err = fmt.Errorf("written to the primary, but waiting for DEDUP_WAIT_REPLICAS failed: %w", withRemedy(err))
		failUnconfirmed(batch, err)
		return
	}

	if int(confirmed) < required {
		err = fmt.Errorf("written to the primary, but only %d of DEDUP_WAIT_REPLICAS=%d replicas confirmed in time: "+
			"check that they are up and connected", confirmed, required)
		failUnconfirmed(batch, err)
	}
}

// failUnconfirmed sets err on each request that has to wait for replicas and has not failed already.
func failUnconfirmed(batch []*request, err error) {
	for _, req := range batch {
		if req.op.waitForReplicas && req.err == nil {
			req.err = err
		}
	}
}
