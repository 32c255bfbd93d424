package deliverylimit

import (
	"math"
)

// Limit is the lowest delivery limit that a queue is known to have. A policy that was not read can set a lower one.
type Limit int64

// Unknown is the Limit of a queue that shows none.
const Unknown Limit = math.MaxInt64

const (
	// Assumed is the limit that every queue is taken to have, because clients cannot see one that a policy sets.
	Assumed = 2
	// minReserve is the number of returns that an ordered queue keeps for a standby replica and a restart.
	minReserve = 2
)

// MayReturn reports whether a delivery that has returned count times may do so again. If not, a copy must replace it,
// which starts a new count.
func (l Limit) MayReturn(count int64) bool { return count < min(Assumed, int64(l)) }

// LeavesReserve reports whether more than the reserve is left after all the returns that MayReturn allows. An ordered
// queue cannot make copies, so it needs that before a return that it could avoid.
func (l Limit) LeavesReserve() bool { return l > Assumed+minReserve }

// ReachesReserve reports whether an ordered queue must stop after count returns that it could not avoid. The reserve
// is a fifth of a high limit.
func (l Limit) ReachesReserve(count int64) bool {
	limit := int64(l)

	survived := count - 1 // the latest return has only just happened
	if survived > limit {
		return false // a policy that was not read has lifted the limit
	}

	reserve := max(minReserve, limit/5)
	return count >= max(1, limit-reserve)
}
