//go:build e2e

package dedup

import (
	"errors"
	"os"
	"testing"
)

// These stores take seconds to start.
func init() {
	storeKinds = append(storeKinds, storeKind{"cluster", clusterBench}, storeKind{"sentinel", sentinelBench})
	storeKinds = append(storeKinds, databaseKinds()...)
}

var sharedCluster = shared[*redisCluster]{
	start: func() (*redisCluster, error) { return startCluster(os.TempDir(), 0) },
	stop: func(c *redisCluster) error {
		var err error
		for _, node := range c.nodes() {
			err = errors.Join(err, everyKeyExpires(node))
		}
		return errors.Join(err, c.stop())
	},
}

var sharedTrio = shared[*trio]{
	start: func() (*trio, error) { return startTrio(os.TempDir()) },
	stop:  func(tr *trio) error { return errors.Join(everyKeyExpires(tr.primary), tr.stop()) },
}

func clusterBench(t *testing.T) *bench {
	c := sharedCluster.get(t)
	return benchOn(t, c.config(), c.client())
}

func sentinelBench(t *testing.T) *bench {
	tr := sharedTrio.get(t)
	return benchOn(t, tr.config(), tr.primary.client())
}
