package page

import (
	"regexp"
	"testing"
	"time"

	"rabbitonce/proxy/broker/policy"
	"rabbitonce/proxy/output/remedy"
	"rabbitonce/proxy/status"
	"rabbitonce/proxy/status/drops"
	"rabbitonce/proxy/test/kit/must"
)

var commandInProse = regexp.MustCompile(`rabbitonce ([a-z-]+ QUEUE|check|console|create-store|drain)\b|rabbitmq(ctl|-[a-z]+) |^ --`)

func checkCommandsAreMarked(t *testing.T, advice remedy.Text) {
	t.Helper()
	for _, part := range advice.Parts() {
		if !part.IsCommand && commandInProse.MatchString(part.Plain) {
			t.Errorf("a command is not marked: %s", part.Plain)
		}
	}
}

func TestACommandIncludesTheValueOfItsOption(t *testing.T) {
	s := allWell()
	retention := policy.Retention{TTL: new(time.Minute), Kept: policy.Yes, KeptIn: []string{"expired"}}
	s.Drops.Latest = &drops.Finding{Expired: true, Until: time.Now(), Retention: retention}

	must.Contain(t, htmlOf(t, viewOf(s)), "<code>rabbitonce redrive orders <span>--from</span> expired <span>--reason</span> broker-expired ")
}

func TestQuotedTextIsNoCommand(t *testing.T) {
	s := allWell()
	s.SlowStore = &status.SlowStore{ClaimMillis: 550, Remedy: "see `rabbitonce drain`"}

	must.Contain(t, htmlOf(t, viewOf(s)), "see `rabbitonce drain`")
}
