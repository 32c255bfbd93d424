package deadletters

import (
	"testing"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/broker/republish"
	"rabbitonce/proxy/deadletters/letter"
	"rabbitonce/proxy/test/kit/must"
)

func TestARetryLeavesOutWhatIsOlderThanTheRecords(t *testing.T) {
	now := time.Now()
	ago := func(minutes int) time.Time { return now.Add(-time.Duration(minutes) * time.Minute) }
	dead := republish.DeadLetter{Reason: "rejected", DeadAt: ago(30)}

	for name, c := range map[string]struct {
		marker dedup.Marker
		says   string // "" if the dead letter is sent
	}{
		"no loss":               {dedup.Marker{Since: ago(60)}, ""},
		"an earlier loss":       {dedup.Marker{Since: ago(60), Lost: ago(40), Cause: "rolled-back"}, ""},
		"a noticed loss":        {dedup.Marker{Since: ago(10), Lost: ago(10), Cause: "emptied"}, "last loss of records (emptied"},
		"an eviction":           {dedup.Marker{Since: ago(60), Lost: ago(1), Cause: "evicted"}, "Redis has evicted keys"},
		"a restart of both":     {dedup.Marker{Since: ago(10)}, "older than the store's records"},
		"no replica since then": {dedup.Marker{}, "no trace of a replica"},
	} {
		guard := letter.Guard{MaxAge: time.Hour, StoreLoss: lossOf(c.marker, now)}
		must.Equal(t, name, c.says != "", guard.Doubt(letter.Selector{}, dead) == letter.DoubtOld)

		leftOut := guard.Explain(map[letter.Doubt]int{letter.DoubtOld: 1}, nil)[0]
		must.Contain(t, leftOut.Notice(), c.says)

		var advised letter.Selector
		must.Succeed(t, advised.Set(leftOut.Option, leftOut.Value))
		must.Equal(t, name+", as advised", letter.NoDoubt, guard.Doubt(advised, dead))
	}
}
