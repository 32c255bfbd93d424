//go:build faults

package faults

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"rabbitonce/proxy/test/faults/check"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

const (
	mutationRound = 12 * time.Second
	// mutationIDs are those of eight rounds. A busy machine needs more rounds for as many.
	mutationIDs = 8 * rate * int(mutationRound/time.Second)
)

// TestMutationsFit finds out at once when a line that a mutation replaces has changed.
func TestMutationsFit(t *testing.T) {
	root, err := testkit.ModuleRoot(t.Context())
	must.Succeed(t, err)
	for _, m := range mutations() {
		if err := writeOverlay(filepath.Join(t.TempDir(), "overlay.json"), root, m.edits); err != nil {
			t.Errorf("%s: %v", m.name, err)
		}
	}
}

// TestMutationsAreCaught takes the rules out of the program that it must not be without. Each has to be noticed in a few short
// rounds.
func TestMutationsAreCaught(t *testing.T) {
	for _, m := range mutations() {
		t.Run(strings.ReplaceAll(m.name, " ", "-"), func(t *testing.T) {
			binary, err := buildWith(t.Context(), false /* race */, m.edits)
			must.Succeed(t, err)
			defer func() { _ = binary.Remove() }()
			s := newTestStage(t, programs{binary: binary.Path, mix: m.mix}, 3)
			seed := firstSeed(t)
			for n, ids := 0, 0; ids < mutationIDs; n++ {
				h, err := s.round(seed+uint64(n), mutationRound, m.lanes())
				must.Succeed(t, err)
				report := check.Check(h)
				ids += report.Remarks[check.IDs]
				if found := m.caught(report); len(found) > 0 {
					t.Logf("round %d: %v", n+1, found[0])
					return
				}
			}
			t.Errorf("not caught with %d IDs from FAULTS_SEED=%d on", mutationIDs, seed)
		})
	}
}

// TestTheProgramWithstandsTheFaultsOfMutations: what they were caught by is no fault of the program's.
func TestTheProgramWithstandsTheFaultsOfMutations(t *testing.T) {
	var own []lane
	for _, m := range mutations() {
		if len(m.own) > 0 {
			own = append(own, m.lanes()[0])
			own[len(own)-1].name = m.name
		}
	}
	s := newTestStage(t, programs{binary: shared.Binary.Path}, 3)
	seed := firstSeed(t)
	h, err := s.round(seed, 2*mutationRound, own)
	must.Succeed(t, err)
	report := check.Check(h)
	t.Log(roundLine(h, report))
	if len(report.Violations) > 0 {
		t.Errorf("FAULTS_SEED=%d:\n%s", seed, explain(h, report))
	}
}
