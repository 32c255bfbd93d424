//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/internal/dev/kit/fixture"
	"rabbitonce/proxy/internal/dev/kit/testkit"
)

// newLimitedStand has dead letters that the broker drops at their third return.
func newLimitedStand(t *testing.T, letters []string) *stand {
	s := newStand(t, nil)
	s.redeclare(s.Dead, s.Client.DeclareQuorum, amqp.Table{"x-delivery-limit": int32(2)})
	for chunk := range slices.Chunk(letters, 2000) {
		s.publishLetters(chunk...)
	}
	return s
}

// listsExactly wants a dry run to list these IDs, each once.
func (s *stand) listsExactly(settings env, all []string) {
	s.Helper()
	s.Until("the dead letters are ready", func() (bool, error) {
		ready, _, err := s.Client.Depth(s.Dead)
		return ready >= len(all), fmt.Errorf("%d of them (%w)", ready, err)
	})
	got := s.redriveWith(settings, s.Queue, "--dry-run", "--json")
	listed, _ := s.parse(got)
	slices.Sort(listed)
	if got.code != 0 || !slices.Equal(listed, slices.Sorted(slices.Values(all))) || strings.Contains(got.notes, "put back") {
		s.Fatalf("exit code %d, %d of %d listed: %s", got.code, len(listed), len(all), got.notes)
	}
}

// Catches: dead letters that were read ahead and are returned unseen, until the broker drops them; a request for each one.
func TestDryRunsThatEndEarly(t *testing.T) {
	t.Parallel()
	all := fixture.IDs("a", 300)
	s := newLimitedStand(t, all)
	for range 4 {
		s.redrive("--dry-run", "--limit", "70")
	}
	for range 4 {
		pipe := s.process(s.Settings(), "sh", "-c", `"$0" redrive "$QUEUES" --dry-run | head -n 40`, shared.Binary.Path)
		if out, err := pipe.CombinedOutput(); err != nil || !strings.Contains(string(out), "DEAD AT") {
			t.Errorf("%v: %s", err, out)
		}
	}
	s.putBack(1, "--id", all[299])
	var gets atomic.Int64
	l, isGet := s.NewProxies(), testkit.AMQPMethod(60, 70)
	l.AMQP.Watch(testkit.ToServer, func(u testkit.Unit) {
		if isGet(u) {
			gets.Add(1)
		}
	})
	if s.listsExactly(l.Env, all[:299]); gets.Load() > 100 {
		t.Errorf("%d letters were requested one by one", gets.Load())
	}
}

// Catches: bodies that pile up while they are held, read ahead or moved.
func TestRedriveMemory(t *testing.T) {
	t.Parallel()
	s := newLimitedStand(t, fixture.IDs("small", 1100)) // so that all large ones are requested at once
	letter := deadLetter(s.Queue, "large", amqp.Table{"x-rabbitonce-reason": "max-age"})
	letter.Body = make([]byte, 100_000)
	s.Must(s.Client.PublishTo(s.Ctx, s.Dead, slices.Repeat([]amqp.Publishing{letter}, 700)...))
	for _, flags := range []string{"--dry-run", "--reason conflict --rate 0", "--reason max-age --rate 0"} {
		command := &replica{s.Launch(shared.Plain, s.Settings(), append([]string{"redrive", s.Queue}, strings.Fields(flags)...)...), s}
		peak := 0
		s.Must(testkit.Poll(s.Ctx, 5*time.Millisecond, func() (bool, error) {
			text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", command.PID()))
			_, value, running := strings.Cut(string(text), "RssAnon:") // the program's text is shared with the sidecar
			var kib int
			_, _ = fmt.Sscan(value, &kib)
			peak = max(peak, kib>>10)
			return !running, nil
		}))
		command.Exits(0)
		if t.Logf("%s took %d MiB", flags, peak); peak == 0 || peak > 32 {
			t.Errorf("%s: want at most 32 MiB", flags)
		}
	}
	s.holdsReady(s.Queue, 700)
	s.Must(s.Client.Delete(s.Queue))
}
