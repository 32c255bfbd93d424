package dedup

import (
	"strconv"
	"testing"

	"github.com/redis/go-redis/v9"
)

// A release that is repeated apart from the claim after it would delete that claim.
func TestOperationsOnOneKeyStayInOneCall(t *testing.T) {
	batch := make([]*request, 2*batchSize)
	for i := range batch {
		batch[i] = &request{}
		batch[i].op.key = strconv.Itoa((i + 1) / 2) // one request, and then pairs
	}

	calls := new(redisBackend).splitIntoCalls(batch)
	if len(calls) != 2 || len(calls[0]) != batchSize+1 {
		t.Errorf("%d calls, the first with %d requests, want 2 and %d", len(calls), len(calls[0]), batchSize+1)
	}
}

// An answer that is not understood is an error of its operation.
func TestMalformedReplies(t *testing.T) {
	for _, answers := range [][]any{nil, {}, {nil}, {int64(1)}, {"c"}, {redis.Nil}} {
		if a, err := readReply(answers, 0); err == nil {
			t.Errorf("%v: %+v", answers, a)
		}
	}
}
