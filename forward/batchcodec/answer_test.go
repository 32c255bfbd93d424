package batchcodec

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"rabbitonce/forward"
	"rabbitonce/proxy/test/kit/must"
)

func messagesOf(keys ...string) (all []*forward.Request) {
	for _, key := range keys {
		all = append(all, &forward.Request{IdempotencyKey: key})
	}
	return all
}

func outcomesOf(each []forward.Result) string {
	var words []string
	for _, res := range each {
		words = append(words, res.Outcome.String())
	}
	return strings.Join(words, " ")
}

func succeeded(body string) forward.Result {
	return forward.Result{Outcome: forward.Done, Status: 200, Excerpt: []byte(body)}
}

func sendAnswered(t *testing.T, answer forward.Result, messages []*forward.Request) []forward.Result {
	sender := Sender{Poster: posterFunc(func(*forward.Request) forward.Result { return answer })}
	_, each := sender.Send(t.Context(), messages)
	return each
}

// lists are answers to the keys a/1 and 17.
var lists = map[string]string{
	`[{"key":"a/1","outcome":"done"},{"key":"17","outcome":"reject"}]`:                               "done reject",
	`[{"key":"17","outcome":"defer"},{"key":"a\/1","outcome":"fail","error":[1]}]`:                   "fail defer",
	"\xef\xbb\xbf [{\"Key\":17,\"Outcome\":\"Done\"}]\n":                                             "unknown done",
	`[{"key":"17","outcome":"done"},{"key":"17","outcome":"done"},{"key":"b","outcome":"done"}]`:     "unknown done",
	`[{"key":"17","outcome":"done"},{"key":"17","outcome":"fail"},{"key":"a/1","outcome":"done"}]`:   "done unknown",
	`[{"key":"17","outcome":"fail"},{"key":"17","outcome":"done"},{"key":"17","outcome":"fail"}]`:    "unknown unknown",
	`[{"key":"17","outcome":"ok"},{"key":"a/1","outcome":true},{"outcome":"done"},null]`:             "unknown unknown",
	`[{"key":"17","outcome":"accepted"},{"key":"a/1","outcome":"unreachable"}]`:                      "unknown unknown",
	`[{"key":17.0,"outcome":"done"},{"key":"A/1","outcome":"done"}]`:                                 "unknown unknown",
	`[{"key":"a/1","outcome":"done"},{"key":"17","outcome":"done"}]<b>Fatal error</b>: Uncaught ...`: "unknown unknown",
	`[{"key":"a/1","outcome":"done"},{"key":"17","outc`:                                              "unknown unknown",
	`{"key":"17","outcome":"done"}`:                                                                  "unknown unknown",
	`["done","done"]`:                                                                                "unknown unknown",
	`null`:                                                                                           "unknown unknown",
	`[]`:                                                                                             "unknown unknown",
	``:                                                                                               "unknown unknown",
}

func TestOnlyTheListSaysWhatWasDone(t *testing.T) {
	for body, want := range lists {
		each := split(succeeded(body), messagesOf("a/1", "17"))
		must.Equal(t, body, want, outcomesOf(each))
		for _, res := range each {
			if (res.Why == forward.WhyNotListed) != (res.Outcome == forward.Unknown) {
				t.Errorf("%s: %v comes with the error %v", body, res.Outcome, res.Err)
			}
		}
	}
	must.Equal(t, "a message without an ID", "done", outcomesOf(split(succeeded(`[{"key":null,"outcome":"done"}]`), messagesOf(""))))
	must.Equal(t, "two with one key", "unknown unknown", outcomesOf(split(succeeded(`[{"key":"a","outcome":"done"}]`), messagesOf("a", "a"))))
}

func TestAnEntryIsItsExcerpt(t *testing.T) {
	own, long := `{"key":"b","outcome":"reject","error":"no such order"}`, `{"key":"c","outcome":"fail","error":"`+strings.Repeat("x", 2000)+`"}`
	each := sendAnswered(t, succeeded(`[{"key":"a","outcome":"done"}, `+own+","+long+"]"), messagesOf("a", "b", "c"))
	must.Equal(t, "excerpts", []string{"", own, long[:1024]}, []string{string(each[0].Excerpt), string(each[1].Excerpt), string(each[2].Excerpt)})
}

func TestWhatAStatusMeans(t *testing.T) {
	firstDone := []byte(`[{"key":"a","outcome":"done"}]`)
	for _, c := range []struct {
		whole          forward.Result
		together, lone string
	}{
		{forward.Result{Outcome: forward.Fail, Status: 500}, "unknown unknown", "fail"},
		{forward.Result{Outcome: forward.Fail, Status: 500, Excerpt: firstDone}, "unknown unknown", "unknown"},
		{forward.Result{Outcome: forward.Reject, Status: 413, Excerpt: firstDone}, "unknown defer", "unknown"},
		{forward.Result{Outcome: forward.Fail, Status: 404, Err: errors.New("no such script")}, "unknown unknown", "fail"},
		{forward.Result{Outcome: forward.Reject, Status: 400}, "unknown unknown", "reject"},
		{forward.Result{Outcome: forward.Defer, Status: 503}, "unknown unknown", "defer"},
		{forward.Result{Outcome: forward.Defer, Status: 503, Requested: forward.Defer}, "defer defer", "defer"},
		{forward.Result{Outcome: forward.Reject, Status: 413}, "defer defer", "reject"},
		{forward.Result{Outcome: forward.Unknown, Status: 413}, "unknown unknown", "unknown"},
		{forward.Result{Outcome: forward.Reject}, "defer defer", "reject"},
		{forward.Result{Outcome: forward.Fail, Status: 500, Requested: forward.Fail}, "defer defer", "fail"},
		{forward.Result{Outcome: forward.Reject, Status: 200, Requested: forward.Reject}, "defer defer", "reject"},
		{forward.Result{Outcome: forward.Fail, Status: 500, Requested: forward.Fail, Excerpt: firstDone}, "unknown defer", "unknown"},
		{forward.Result{Outcome: forward.Done, Status: 500, Requested: forward.Done}, "unknown unknown", "unknown"},
		{forward.Result{Outcome: forward.Unknown, Status: 200, Excerpt: firstDone}, "unknown unknown", "unknown"},
		{forward.Result{Outcome: forward.Unreachable}, "unreachable unreachable", "unreachable"},
	} {
		name := fmt.Sprintf("%v, status %d, action %v, body %q", c.whole.Outcome, c.whole.Status, c.whole.Requested, c.whole.Excerpt)
		must.Equal(t, name, c.together, outcomesOf(split(c.whole, messagesOf("a", "b"))))
		must.Equal(t, name+", alone", c.lone, outcomesOf(split(c.whole, messagesOf("a"))))
	}
}

// A message is never done, or known to have failed, unless an entry with its key says so and no other entry disagrees.
func FuzzAnswer(f *testing.F) {
	for body := range lists {
		f.Add(body)
	}
	f.Fuzz(func(t *testing.T, body string) {
		keys := []string{"a/1", "17"}
		for i, res := range sendAnswered(t, succeeded(body), messagesOf(keys...)) {
			if len(res.Excerpt) > maxExcerpt {
				t.Errorf("an excerpt has %d bytes", len(res.Excerpt))
			}
			if res.Outcome == forward.Unknown {
				continue
			}
			var entries []struct{ Key, Outcome any }
			decoder := json.NewDecoder(strings.NewReader(strings.TrimPrefix(body, "\xef\xbb\xbf")))
			decoder.UseNumber()
			must.Succeed(t, decoder.Decode(&entries))
			var said []string
			for _, e := range entries {
				if fmt.Sprint(e.Key) == keys[i] {
					said = append(said, strings.ToLower(fmt.Sprint(e.Outcome)))
				}
			}
			must.Equal(t, "what is listed for "+keys[i], []string{res.Outcome.String()}, slices.Compact(said))
		}
	})
}

type posterFunc func(*forward.Request) forward.Result

func (f posterFunc) Post(_ context.Context, r *forward.Request) forward.Result { return f(r) }

func (posterFunc) Redact(text string) string { return text }

type lease bool

func (l lease) AfterLost(func()) (held bool) { return bool(l) }

func TestARequestNeedsEveryClaim(t *testing.T) {
	refusal := errors.New("too late")
	allow, refuse := func() error { return nil }, func() error { return refusal }
	sender := Sender{Poster: posterFunc(func(r *forward.Request) forward.Result {
		if r.Batch != 3 || r.Timeout != time.Second || !errors.Is(r.Permit(), refusal) || r.Lease.AfterLost(nil) {
			t.Errorf("%d messages, timeout %v, permit %v, held %t", r.Batch, r.Timeout, r.Permit(), r.Lease.AfterLost(nil))
		}
		return forward.Result{}
	})}
	sender.Send(t.Context(), []*forward.Request{
		{Timeout: time.Minute, Permit: allow, Lease: lease(true)},
		{Timeout: time.Second, Permit: refuse, Lease: lease(false)},
		{Timeout: time.Minute, Permit: allow, Lease: lease(true)},
	})
}
