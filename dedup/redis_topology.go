package dedup

import (
	"context"
	"errors"

	"github.com/redis/go-redis/v9"
)

// Any failed node of a cluster can stop a whole queue, even with cluster-require-full-coverage no. The node may hold
// the queue's pause, or the key with which the store is probed.

var errUseClusterSlots = errors.New("CLUSTER SHARDS is not used")

// slotsOnly is a hook of a cluster's node. It makes go-redis read the topology with CLUSTER SLOTS, instead of trying
// CLUSTER SHARDS first. The ACL would have to allow that command. And its reply names both ports of a node, of which
// go-redis takes the plain one, because it does not know that our dialer uses TLS.
type slotsOnly struct{ node *redis.Client }

func useClusterSlots(node *redis.Client) { node.AddHook(slotsOnly{node: node}) }

func (h slotsOnly) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, command redis.Cmder) error {
		if _, isShards := command.(*redis.ClusterShardsCmd); !isShards {
			return next(ctx, command)
		}

		// If both commands fail, go-redis reports only the error of this one. So it must be the node's own.
		//nolint:staticcheck // deprecated, but its successor gives the plain port
		if err := h.node.ClusterSlots(ctx).Err(); err != nil {
			return err
		}
		return errUseClusterSlots
	}
}

func (slotsOnly) DialHook(next redis.DialHook) redis.DialHook { return next }

func (slotsOnly) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return next
}
