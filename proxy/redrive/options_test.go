package redrive

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestListFlag(t *testing.T) {
	var l listFlag
	for _, text := range []string{"a,b", `c\,d,e`} {
		if err := l.Set(text); err != nil {
			t.Fatal(err)
		}
	}
	if diff := cmp.Diff(listFlag{"a", "b", "c,d", "e"}, l); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	for _, bad := range []string{"", "a,", ",a"} {
		if new(listFlag).Set(bad) == nil {
			t.Errorf("%q is taken", bad)
		}
	}
}
