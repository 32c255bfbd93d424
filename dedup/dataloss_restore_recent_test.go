package dedup

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"
	"unsafe"

	"pgregory.net/rapid"

	"rabbitonce/dedup/id"
)

// succeeded returns a finished request that has recorded a success.
func succeeded(key string, status int) *request {
	req := &request{op: Success{Status: status, Fingerprint: payload}.operation(key, keep.Milliseconds())}
	now := time.Now().UnixMilli()
	req.reply = reply{code: codeApplied, now: now, record: decide(nil, &req.op, now).record}
	return req
}

func listedSuccesses() *recentRecords {
	recent := newRecentRecords()
	recent.recall(allKeys)
	return recent
}

func liveHeap() int64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.GC() // empties the pools
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

func TestAFullHistoryStaysSmall(t *testing.T) {
	for name, c := range map[string]struct {
		queues, idLength int
		remembered       int
		mostBytes        int64
	}{
		"UUIDs":           {queues: 1, idLength: 36, remembered: 10_000, mostBytes: 1_200_000},
		"the longest IDs": {queues: 1, idLength: 200, remembered: 3_090, mostBytes: 1_200_000},
		"many queues":     {queues: 1000, idLength: 36, remembered: 10_000, mostBytes: 2_000_000},
	} {
		t.Run(name, func(t *testing.T) {
			key := func(n int) string {
				queue := fmt.Sprint("/", strings.Repeat("long-name.", 10), n%c.queues)
				return id.Key("rabbitonce", queue, id.ID{Value: fmt.Sprintf("%0*d", c.idLength, n)})
			}
			const successes = 3 * maxRecent

			before := liveHeap()
			recent := listedSuccesses()
			for n := range successes {
				recent.observe([]*request{succeeded(key(n), 204)}, time.Now())
			}

			// The heap may grow to four times what it holds.
			if used := 4*(liveHeap()-before) + int64(unsafe.Sizeof(*recent.ring)); used > c.mostBytes {
				t.Errorf("%d bytes, at most %d are allowed", used, c.mostBytes)
			}

			all := recent.between(0, recent.position())
			wantEqual(t, "remembered", c.remembered, len(all))
			for i, success := range all {
				wantEqual(t, "key", key(successes-len(all)+i), success.key)
				if _, isKnown := recent.find(success.key); !isKnown {
					t.Fatalf("%s is not in the index", success.key)
				}
			}
			_, isKnown := recent.find(key(successes - len(all) - 1))
			wantEqual(t, "an older success is found", false, isKnown)
		})
	}
}

func TestRememberingAllocatesNothing(t *testing.T) {
	recent := listedSuccesses()
	claim := &request{op: operation{kind: opClaim, key: testKeyOf("a")}}
	claim.reply = reply{code: codeClaimed, record: decide(nil, &claim.op, 1).record}
	batch := []*request{succeeded(testKeyOf("a"), 204), succeeded(testKeyOf(strings.Repeat("b", 200)), 204), claim}

	wantEqual(t, "allocations", 0.0, testing.AllocsPerRun(100, func() { recent.observe(batch, time.Now()) }))
	wantEqual(t, "the claim is marked", true, claim.reply.remembered)
}

func TestRecentSuccessesAgreeWithAMap(t *testing.T) {
	keys := rapid.SampledFrom([]string{"p:a:1", "p:a:10", "p:a:1:", "p:ab:1", "p:a%from=x:1", "q:a:1"})

	rapid.Check(t, func(t *rapid.T) {
		recent, want := listedSuccesses(), map[string]int{}
		t.Repeat(map[string]func(*rapid.T){
			"succeed": func(t *rapid.T) {
				key, status := keys.Draw(t, "key"), rapid.IntRange(200, 299).Draw(t, "status")
				recent.observe([]*request{succeeded(key, status)}, time.Now())
				want[key] = status
			},
			"recall a key": func(t *rapid.T) {
				key := keys.Draw(t, "key")
				recent.recall(scopeOfKeys(key))
				delete(want, key)
			},
			"recall a queue": func(*rapid.T) {
				recent.recall("p:a:")
				for _, key := range []string{"p:a:1", "p:a:10", "p:a:1:"} {
					delete(want, key)
				}
			},
			"recall all": func(*rapid.T) {
				recent.recall(allKeys)
				clear(want)
			},
			"": func(t *rapid.T) {
				all := recent.between(0, recent.position())
				if len(all) != len(want) {
					t.Fatalf("remembered %v, want %v", all, want)
				}
				for _, success := range all {
					found, _ := recent.find(success.key)
					if int(found.record.status) != want[success.key] || found.position != success.position {
						t.Fatalf("%s: found %v, listed %v, want the status %d", success.key, found, success, want[success.key])
					}
				}
			},
		})
	})
}

func TestASuccessWhoseReplyARecallOvertookIsNotRemembered(t *testing.T) {
	recent := listedSuccesses()
	sentAt := time.Now().Add(-time.Nanosecond)

	recent.recall(scopeOfKeys("p:a:1"))
	recent.observe([]*request{succeeded("p:a:1", 204)}, sentAt)

	_, isKnown := recent.find("p:a:1")
	wantEqual(t, "remembered", false, isKnown)
}
