package dedup

import (
	"strconv"
	"strings"
	"testing"
	"time"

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

// Operations of one call of the script are carried out in order, each for itself: one on a key that holds something else fails alone,
// and one on a key that came before finds what that left.
func TestOperationsTogether(t *testing.T) {
	for _, reverse := range []bool{false, true} {
		options, err := redisOptions(shared.config())
		must(t, err)
		b := newRedis(shared.config(), options)
		t.Cleanup(func() { _ = b.close() })
		ctx := t.Context()
		fresh, list, text := testKey(t)+"fresh", testKey(t)+"list", testKey(t)+"text"
		must(t, b.single.LPush(ctx, list, "x").Err())
		b.single.Expire(ctx, list, time.Hour)
		must(t, b.single.Set(ctx, text, "no record", time.Hour).Err())
		claim := func(key string) *request {
			return &request{op: operation{kind: opClaim, key: key, token: NewToken(), fingerprint: payload, compare: true, lease: 30_000, deadline: 60_000, retention: 60_000}}
		}
		first, second, onList, onText := claim(fresh), claim(fresh), claim(list), claim(text)
		done := &request{op: operation{kind: opSucceed, key: fresh, status: 200, fingerprint: payload, retention: 60_000}}
		third := claim(fresh)
		batch := []*request{onList, first, onText, second, done, third}
		if reverse { // the failures last
			batch = []*request{first, second, done, third, onList, onText}
		}
		b.runScript(ctx, b.single, 0, batch)
		for name, want := range map[string]struct {
			call   *request
			letter replyCode
			failed string
		}{
			"a claim":                  {first, codeClaimed, ""},
			"a second claim":           {second, codeBusy, ""},
			"a success":                {done, codeApplied, ""},
			"a claim after it":         {third, codeDone, ""},
			"a key of another type":    {onList, 0, "WRONGTYPE Operation against a key holding the wrong kind of value"},
			"a key of another program": {onText, 0, "NORECORD invalid record"},
		} {
			got := want.call
			if got.reply.code != want.letter || (got.err == nil) != (want.failed == "") || (got.err != nil && !strings.HasPrefix(got.err.Error(), want.failed)) {
				t.Errorf("%s: letter %q, error %v", name, got.reply.code, got.err)
			}
			if got.err != nil && needsReconnect(got.err) {
				t.Errorf("%s: %v is taken for the wrong server's", name, got.err)
			}
		}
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
