package check

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"rabbitonce/proxy/pipeline/resolve/search"
	"rabbitonce/proxy/test/kit/must"
)

func TestOnlyASlowQueryIsAWarningAndOnlyAScanGetsAnIndex(t *testing.T) {
	for speed, want := range map[search.Speed]finding{
		{Took: time.Millisecond}:                    {Level: levelOK},
		{Took: 300 * time.Millisecond}:              {Level: levelOK},
		{Took: 2 * time.Second}:                     {Level: levelWarn},
		{Took: time.Millisecond, Scans: true}:       {Level: levelInfo},
		{Took: 300 * time.Millisecond, Scans: true}: {Level: levelWarn},
	} {
		speed.Remedy = "CREATE INDEX"
		got := judgeSpeed("service", speed)

		must.Equal(t, fmt.Sprint("the level of ", speed), want.Level, got.Level)
		must.Equal(t, fmt.Sprint("an index for ", speed), speed.Scans, strings.Contains(got.Remedy.String(), "CREATE INDEX"))
	}
}
