//go:build e2e

package deadletters

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/testkit"
)

// newLimitedDeployment has dead letters that the broker drops at their third return.
func newLimitedDeployment(t *testing.T, letters []string) *fixture.Deployment {
	d := fixture.NewDeployment(t, nil)
	d.Redeclare(d.Dead, d.Client.DeclareQuorum, amqp.Table{"x-delivery-limit": int32(2)})
	for chunk := range slices.Chunk(letters, 2000) {
		d.PublishDeadLetters(chunk...)
	}
	return d
}

// listsExactly wants a dry run to list these IDs, each once.
func listsExactly(d *fixture.Deployment, settings fixture.Env, all []string) {
	d.Helper()
	d.Until("the dead letters are ready", func() (bool, error) {
		ready, _, err := d.Client.Depth(d.Dead)
		return ready >= len(all), fmt.Errorf("%d of them (%w)", ready, err)
	})
	got := d.RedriveWith(settings, d.Queue, "--dry-run", "--json")
	listed, _ := d.ParseRedrive(got)
	slices.Sort(listed)
	if got.Code != 0 || !slices.Equal(listed, slices.Sorted(slices.Values(all))) || strings.Contains(got.Notes, "put back") {
		d.Fatalf("exit code %d, %d of %d listed: %s", got.Code, len(listed), len(all), got.Notes)
	}
}

// Catches: dead letters that were read ahead and are returned unseen, until the broker drops them; a request for each one.
func TestDryRunsThatEndEarly(t *testing.T) {
	t.Parallel()
	all := fixture.IDs("a", 300)
	d := newLimitedDeployment(t, all)
	for range 4 {
		d.Redrive("--dry-run", "--limit", "70")
	}
	for range 4 {
		pipe := d.Process(d.Settings(), "sh", "-c", `"$0" redrive "$QUEUES" --dry-run | head -n 40`, fixture.Shared.Binary.Path)
		if out, err := pipe.CombinedOutput(); err != nil || !strings.Contains(string(out), "DEAD AT") {
			t.Errorf("%v: %s", err, out)
		}
	}
	d.WantPutBack(1, "--id", all[299])
	var gets atomic.Int64
	l, isGet := d.NewProxies(), testkit.AMQPMethod(60, 70)
	l.AMQP.Watch(testkit.ToServer, func(u testkit.Unit) {
		if isGet(u) {
			gets.Add(1)
		}
	})
	if listsExactly(d, l.Env, all[:299]); gets.Load() > 100 {
		t.Errorf("%d letters were requested one by one", gets.Load())
	}
}

// Catches: bodies that pile up while they are held, read ahead or moved.
func TestRedriveMemory(t *testing.T) {
	t.Parallel()
	d := newLimitedDeployment(t, fixture.IDs("small", 1100)) // so that all large ones are requested at once
	letter := fixture.NewDeadLetter(d.Queue, "large", amqp.Table{"x-rabbitonce-reason": "max-age"})
	letter.Body = make([]byte, 100_000)
	d.PlantDeadLetters(slices.Repeat([]amqp.Publishing{letter}, 700)...)

	// The hardest case, as on one core or a busy machine: reading competes with counting what was read.
	oneThread := fixture.Env{"GOMAXPROCS": "1"}

	for _, flags := range []string{"--dry-run", "--reason conflict --rate 0", "--reason max-age --rate 0"} {
		command := d.Launch(fixture.PlainBinary(t), d.Settings(oneThread), append([]string{"redrive", d.Queue}, strings.Fields(flags)...)...)
		peak := 0
		d.Must(testkit.Poll(d.Ctx, 5*time.Millisecond, func() (bool, error) {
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
	d.WaitDepth(d.Queue, 700)
	d.Must(d.Client.Delete(d.Queue))
}
