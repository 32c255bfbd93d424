package redrive

import (
	"testing"

	"rabbitonce/proxy/internal/kit/must"

	"github.com/google/go-cmp/cmp"
)

func TestListFlag(t *testing.T) {
	var l listFlag
	for _, text := range []string{"a,b", `c\,d,e`} {
		must.Succeed(t, l.Set(text))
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
