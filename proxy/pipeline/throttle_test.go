package pipeline

import (
	"rabbitonce/proxy/flow"
)

// free is how many slots could be had at once.
func free(th *flow.Throttle) int {
	th.Mu.Lock()
	defer th.Mu.Unlock()
	limit, _ := th.LimitLocked()
	return max(limit-th.Taken, 0)
}
