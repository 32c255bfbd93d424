package story

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/world"
)

// BatchEntry is one message of a batch.
type BatchEntry struct {
	Key     string
	Attempt int
	Unknown bool
	Body    string
	Binary  []byte `json:"body_base64"`
	Headers map[string]any
}

// String is the key, followed by the attempt unless it is the first, and by ! if it is flagged: "a", "a#2!".
func (e BatchEntry) String() string {
	text := cmp.Or(e.Key, "-")
	if e.Attempt > 1 {
		text += fmt.Sprint("#", e.Attempt)
	}
	if e.Unknown {
		text += "!"
	}
	return text
}

// isFiller reports whether the message only prepares a test.
func (e BatchEntry) isFiller() bool { return strings.HasPrefix(e.Key, "filler") }

// EntriesOf returns the messages of a request, which must be a batch.
func EntriesOf(r world.Request) (all []BatchEntry) {
	if err := json.Unmarshal([]byte(r.Body), &all); err != nil || r.Header.Get("Delivery-Batch") != fmt.Sprint(len(all)) {
		panic(fmt.Sprintf("not a batch: %v %.200s", r.Header, r.Body))
	}
	return all
}

// Listed answers with the outcomes of entries such as "a#2!": done, unless others are given as "a#2!=fail". "a=" leaves a out.
func Listed(entries []BatchEntry, others ...string) world.Reply {
	list := []map[string]string{}
	for _, e := range entries {
		outcome := "done"
		for _, other := range others {
			if word, found := strings.CutPrefix(other, e.String()+"="); found {
				outcome = word
			}
		}
		if outcome != "" {
			list = append(list, map[string]string{"key": e.Key, "outcome": outcome})
		}
	}
	body, _ := json.Marshal(list) //nolint:errcheck // strings always encode
	return world.Reply{Body: string(body)}
}

// HandleBatches lets a function answer all requests but those of fillers, which take a second and succeed.
func HandleBatches(w *world.World, handler func([]BatchEntry) world.Reply) {
	w.Handle(func(r world.Request) world.Reply {
		entries := EntriesOf(r)
		if !entries[0].isFiller() {
			return handler(entries)
		}
		reply := Listed(entries)
		reply.Delay = time.Second
		return reply
	})
}

// ListOutcomes answers every batch as [Listed] does.
func ListOutcomes(w *world.World, others ...string) {
	HandleBatches(w, func(entries []BatchEntry) world.Reply { return Listed(entries, others...) })
}

// BatchOptions has one slot, so that one filler makes messages wait. Batches refuse the default policy.
func BatchOptions(settings ...string) world.Options {
	return world.Options{Environ: append([]string{"FORWARD_BATCH=10", "FORWARD_CONCURRENCY=1", world.RetryUnknown}, settings...)}
}

// RunBatches runs a test with a replica that has had a success. It begins at 10 s.
func RunBatches(t *testing.T, name string, options world.Options, test func(*world.World, *world.Replica)) {
	t.Helper()
	world.RunCase(t, name, options, func(_ *testing.T, w *world.World) {
		ListOutcomes(w)
		r := w.Start("first")
		w.Publish("filler")
		w.Until(10 * time.Second)
		test(w, r)
	})
}

// OccupySlot makes what is published in the next second wait until that is over.
func OccupySlot(w *world.World) {
	w.Publish(fmt.Sprint("filler-", w.Elapsed().Nanoseconds()))
	time.Sleep(10 * time.Millisecond)
}

// PublishTogether lets the messages arrive one after another, so that they wait in this order.
func PublishTogether(w *world.World, ids ...string) {
	OccupySlot(w)
	for _, id := range ids {
		w.Publish(id)
		time.Sleep(time.Millisecond)
	}
}

// SentBatches returns the requests but those of fillers, each as a line such as "a b#2".
func SentBatches(w *world.World) (lines []string, at []time.Duration) {
	for _, r := range w.Requests() {
		if entries := EntriesOf(r); !entries[0].isFiller() {
			lines, at = append(lines, strings.Trim(fmt.Sprint(entries), "[]")), append(at, r.At.Sub(w.Began))
		}
	}
	return lines, at
}

// SentEntries returns the entries of all those requests, sorted.
func SentEntries(w *world.World) []string {
	lines, _ := SentBatches(w)
	return slices.Sorted(slices.Values(strings.Fields(strings.Join(lines, " "))))
}

// WantBatches wants these requests, in any order. A line may end with a time, as for WantRequests.
func WantBatches(w *world.World, want ...string) {
	got, at := SentBatches(w)
	for i, line := range want {
		entries, bounds, timed := strings.Cut(line, " @")
		if want[i] = entries; timed && slices.Contains(got, entries) {
			w.WantDuration("the time of "+entries, at[slices.Index(got, entries)], bounds)
		}
	}
	w.Want("batches", slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want)))
}
