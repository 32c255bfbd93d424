//go:build faults

package faults

import (
	"slices"
	"testing"
	"time"

	"rabbitonce/proxy/test/faults/check"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

// TestPowerCut: the replicas, the broker and the store die together, and the store loses its last second. No message is lost, and
// no redelivery repeats a request unnoticed.
func TestPowerCut(t *testing.T) {
	store, err := testkit.StartRedis(t.Context(), testkit.RedisOptions{Args: testkit.SyncsEverySecond()})
	must.Succeed(t, err)
	defer func() { must.Succeed(t, store.Close()) }()

	servers := shared
	servers.Redis = store
	s, err := newStage(&servers, programs{binary: shared.Binary.Path}, 2, t.Logf)
	must.Succeed(t, err)
	defer func() { must.Succeed(t, s.close()) }()

	cut := &powerCut{store: store}
	h, err := s.round(firstSeed(t), 5*time.Second, cut.lanes())
	must.Succeed(t, err)
	judgePowerCut(t, h, cut.lostAt)
}

// judgePowerCut allows what the lost records cost: counts begin anew, and a publisher's duplicate is a new message.
func judgePowerCut(t *testing.T, h *check.History, lostAt time.Time) {
	t.Helper()

	publications := map[check.ID]int{}
	for _, p := range h.Publications {
		publications[p.ID]++
	}

	neverAllowed := []check.Rule{check.Lost, check.LeftBehind, check.NeverPublished, check.LetterChanged}
	repeats := []check.Rule{check.AtOnce, check.AfterDone, check.Unflagged, check.SecondPost, check.TwiceLookup}

	report := check.Check(h)
	broken := map[check.Rule]int{}
	var forbidden check.Report
	for _, v := range report.Violations {
		broken[v.Rule]++
		if slices.Contains(neverAllowed, v.Rule) || publications[v.ID] == 1 && slices.Contains(repeats, v.Rule) {
			forbidden.Violations = append(forbidden.Violations, v)
		}
	}
	t.Logf("%s; %v", roundLine(h, report), broken)

	if len(forbidden.Violations) > 0 {
		t.Errorf("the power cut does not explain:\n%s", explain(h, forbidden))
	}

	hadLostClaim := func(r check.Request) bool { return r.Sent.After(lostAt) && r.Sent.Before(lostAt.Add(time.Second)) }
	if !slices.ContainsFunc(h.Requests, hadLostClaim) {
		t.Error("inconclusive: no request was sent in the second that the store has lost")
	}
}
