package status

import (
	"testing"
)

func TestRecentAdds(t *testing.T) {
	var a, b Recent
	a.Known, a.Sums[TallyDone], a.Rates[TallyDone], a.Bars[TallyDone][3] = 2, 1, .5, .25
	b.Known, b.Sums[TallyDone], b.Rates[TallyDone], b.Bars[TallyDone][3] = 4, 2, 1, 1
	a.Add(b)
	if a.Known != 4 || a.Sums[TallyDone] != 3 || a.Rates[TallyDone] != 1.5 || a.Bars[TallyDone][3] != 1.25 {
		t.Errorf("%v", a)
	}
}
