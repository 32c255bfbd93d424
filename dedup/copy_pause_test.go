package dedup

import (
	"testing"
	"time"

	"rabbitonce/dedup/claimtable"
)

func TestARepeatedCopyKeepsTheNewerPause(t *testing.T) {
	const older, newer = "9 true 9 0\n", "10 false 0 0\n"

	for _, c := range []struct{ memo, inRedis, inTable, want string }{
		{"pause", newer, older, newer},
		{"pause", older, newer, newer},
		{"other", newer, older, older},
	} {
		item := newCopyItem("prefix:consumer%memo:"+c.memo, c.inRedis, time.Hour, 0)
		if got := item.apply(claimtable.Value{Text: c.inTable, Expires: 1}, 0).Text; got != c.want {
			t.Errorf("%+v: the table holds %q", c, got)
		}
	}
}
