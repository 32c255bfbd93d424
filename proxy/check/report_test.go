package check

import (
	"errors"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestFindingsAreLines(t *testing.T) {
	all := []finding{about("a").ok("fine"), about("longer").warn("what\nhappened", "do it"), about("b").failWith(errors.New("broken"))}
	report := newReport(all)
	want := "ok    a       fine\nwarn  longer  what happened: do it\nFAIL  b       broken\n"
	if diff := cmp.Diff(want, report.String()); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	if w := report.Worst; w != levelFail {
		t.Errorf("worst is %v", w)
	}
}
