package options

import (
	"strings"

	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

// answerBatches gives every request with several messages one reply. Lone messages are listed.
func answerBatches(w *world.World, reply world.Reply, others ...string) {
	story.HandleBatches(w, func(entries []story.BatchEntry) world.Reply {
		if len(entries) > 1 {
			return reply
		}
		return story.Listed(entries, others...)
	})
}

func batchSizes(w *world.World) (sizes []int) {
	lines, _ := story.SentBatches(w)
	for _, line := range lines {
		sizes = append(sizes, len(strings.Fields(line)))
	}
	return sizes
}
