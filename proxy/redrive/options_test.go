package redrive

import (
	"testing"

	"rabbitonce/proxy/internal/dev/kit/must"
)

func TestListFlag(t *testing.T) {
	var l listFlag
	for _, text := range []string{"a,b", `c\,d,e`} {
		must.Succeed(t, l.Set(text))
	}
	must.Equal(t, "result", listFlag{"a", "b", "c,d", "e"}, l)
	for _, bad := range []string{"", "a,", ",a"} {
		if new(listFlag).Set(bad) == nil {
			t.Errorf("%q is taken", bad)
		}
	}
}
