//go:build faults

package faults

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"rabbitonce/proxy/test/faults/check"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

// TestFailOver: a store that fails over forgets what its replica had not received yet. The replicas write that again. It
// can cost repeats, which are counted, but no message. With DEDUP_WAIT_REPLICAS no success is forgotten.
func TestFailOver(t *testing.T) {
	for _, waits := range []int{0, 1} {
		t.Run(fmt.Sprintf("DEDUP_WAIT_REPLICAS=%d", waits), func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
			defer cancel()
			p, err := newPair(ctx)
			must.Succeed(t, err)
			defer func() { must.Succeed(t, p.close()) }()
			if waits == 0 {
				p.behind = 20 // a fifth of them are published again, and so recorded again
			}
			servers := shared
			servers.Redis = p.master
			s, err := newStage(&servers, programs{binary: shared.Binary.Path, settings: map[string]string{"DEDUP_WAIT_REPLICAS": fmt.Sprint(waits)}}, 3, t.Logf)
			must.Succeed(t, err)
			defer func() { must.Succeed(t, s.close()) }()
			s.log, s.store.ping = newStoreLog(p.replica), p.ping
			h, err := s.round(firstSeed(t), 20*time.Second, p.lanes())
			must.Succeed(t, err)
			judgeFailOver(t, waits, h)

			if waits == 0 && !slices.ContainsFunc(s.replicas, hasWrittenAgain) {
				t.Error("inconclusive: without waiting, no record was forgotten")
			}
		})
	}
}

// hasWrittenAgain reports whether a replica has found records missing from the store.
func hasWrittenAgain(r *replica) bool {
	return slices.ContainsFunc(r.current().Logs.Lines(), func(line testkit.LogLine) bool {
		return strings.HasSuffix(line.Message(), "were written again")
	})
}

// judgeFailOver: what a forgotten record costs is allowed. Whatever has its ID is a new message then, also what would have been
// a conflict.
func judgeFailOver(t *testing.T, waits int, h *check.History) {
	t.Helper()

	mayBeForgotten := map[check.ID]bool{}
	for _, p := range h.Publications {
		if p.At.Before(h.Faults[0].Span.To) {
			mayBeForgotten[p.ID] = true
		}
	}

	neverAllowed := []check.Rule{check.Lost, check.LeftBehind, check.NeverPublished, check.AfterDone, check.LetterChanged}
	if waits > 0 {
		neverAllowed = append(neverAllowed, check.Unrecorded)
	}

	report := check.Check(h)
	broken := map[check.Rule]int{}
	var forbidden check.Report
	for _, v := range report.Violations {
		broken[v.Rule]++
		if !mayBeForgotten[v.ID] || slices.Contains(neverAllowed, v.Rule) {
			forbidden.Violations = append(forbidden.Violations, v)
		}
	}
	t.Logf("%s; %v", roundLine(h, report), broken)

	if len(forbidden.Violations) > 0 {
		t.Errorf("the fail-over does not explain:\n%s", explain(h, forbidden))
	}
}
