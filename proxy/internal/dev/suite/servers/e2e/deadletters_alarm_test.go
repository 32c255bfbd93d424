//go:build e2e

package e2e

import (
	"regexp"
	"strings"
	"testing"

	"rabbitonce/proxy/internal/dev/kit/fixture"
	"rabbitonce/proxy/internal/dev/kit/must"
	"rabbitonce/proxy/internal/dev/kit/testkit"
)

// Catches: interrupted commands that use up a policy's delivery limit; an alarm that keeps a discard from ending it.
func TestDeadLetterCommandsDuringAnAlarm(t *testing.T) {
	t.Parallel()
	broker := ownBroker(t, testkit.BrokerOptions{})
	ids := fixture.IDs("m", 5)

	newFilledStand := func() *stand {
		s := newStandOn(t, broker, shared.Redis, nil)
		s.publishLetters(ids...)
		return s
	}
	discarded, interrupted, restricted := newFilledStand(), newFilledStand(), newFilledStand()

	s := discarded
	s.ctl("set_policy", "limit", `\.dead$`, `{"delivery-limit":3}`)
	s.ctl("set_permissions", "guest", "^(?!"+regexp.QuoteMeta(restricted.Dead)+")", ".*", ".*")
	s.ctl("set_vm_memory_high_watermark", "0.000001")

	for range 6 {
		interrupted.interruptListIfBlocked()
		restricted.interruptListIfBlocked()
	}

	s.Launch(s.Binary, s.Settings(), "dead-letters", "discard", s.Queue, "--all", "--yes",
		"--backup", t.TempDir()+"/backup.jsonl").Exits(0)

	s.ctl("set_vm_memory_high_watermark", "0.6")
	s.NoDeadLetters()
	for _, s := range []*stand{interrupted, restricted} {
		s.Launch(s.Binary, s.Settings(), "dead-letters", "list", s.Queue).Exits(0)
		must.Equal(t, "dead letters of "+s.Queue, ids, sortedIDs(s.Drain(s.Dead)))
	}
}

// interruptListIfBlocked lists the dead letters, and sends SIGTERM if the command waits for an alarm.
func (s *stand) interruptListIfBlocked() {
	s.Helper()
	const blocked = "blocks publishers"

	command := s.Launch(s.Binary, s.Settings(), "dead-letters", "list", s.Queue)
	line := command.WaitLine(func(l testkit.LogLine) bool {
		return strings.Contains(l.Text, blocked) || strings.Contains(l.Text, "m-4")
	})
	if !strings.Contains(line.Text, blocked) {
		command.Exits(0)
		return
	}

	s.Must(command.Term())
	command.Exits(1)
}
