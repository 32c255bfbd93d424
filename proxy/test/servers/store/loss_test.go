//go:build e2e

package store

import (
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/testkit"
)

// Catches: a Redis that comes back empty while log, page and commands say that all is well, and an alarm at a first start.
func TestLostRecordsAreReported(t *testing.T) {
	t.Parallel()
	const lost, metric = "lost records", "rabbitonce_store_loss_timestamp_seconds"
	redis := fixture.New(t).StartRedis(testkit.RedisOptions{Volatile: true})
	d := fixture.NewDeploymentOn(t, fixture.Shared.Broker, redis, nil)
	all := d.Settings()
	r := d.Start()
	d.Publish("a")
	r.WaitSettled("done", 1)
	d.Until("a marker", func() (bool, error) {
		return strings.Contains(r.RunCommand(all, "inspect", d.Queue, "c").Notes, "The store's records begin at"), nil
	})
	r.WantMetrics(map[string]float64{metric: 0})

	d.Must(redis.Kill())
	d.Must(redis.Start(d.Ctx))
	d.Publish("a")
	r.WaitSettled("duplicate", 1)
	reports := func(r *fixture.Replica) {
		t.Helper()
		r.WaitLog("the store lost records: finished messages that arrive again can be processed again")
		r.WaitMetric(metric, 1)
		for path, want := range map[string]string{"/": lost, "/status": `"emptied"`} {
			if _, body, err := r.Get(d.Ctx, path); err != nil || !strings.Contains(string(body), want) {
				t.Errorf("%s lacks %q (%v):\n%s", path, want, err, body)
			}
		}
		r.WantCommand(all, 0, lost, "inspect", d.Queue)
	}
	reports(r)
	r.WantCommand(all, 0, lost, "inspect", d.Queue, "a")
	r.WantCommand(all, 1, lost, "inspect", d.Queue, "c")
	r.Terminate()
	reports(d.Start())
}

// Catches: a bulk retry that books a rejected order again, because the store has lost the success of its resend.
func TestABulkRetryLeavesOutWhatPrecedesALoss(t *testing.T) {
	t.Parallel()
	redis := fixture.New(t).StartRedis(testkit.RedisOptions{Volatile: true})
	d := fixture.NewDeploymentOn(t, fixture.Shared.Broker, redis, func(r testkit.Received) testkit.Action {
		if r.Number == 1 {
			return testkit.Action{Status: http.StatusUnprocessableEntity}
		}
		return testkit.Action{Works: true}
	})
	r := d.Start()
	d.Publish("before")
	d.WaitDepth(d.Dead, 1)
	d.Until("a marker", func() (bool, error) {
		return strings.Contains(r.RunCommand(d.Settings(), "inspect", d.Queue, "c").Notes, "The store's records begin at"), nil
	})

	d.Must(redis.Kill())
	d.Must(redis.Start(d.Ctx))
	r.WaitMetric("rabbitonce_store_loss_timestamp_seconds", 1)
	d.Publish("after")
	d.WaitDepth(d.Dead, 2)

	const leftOut = "left out: 1 dead letter (old). They are older than the store's last loss of records"
	d.WantCommand(nil, 0, leftOut, "dead-letters", "retry", d.Queue, "--all")
	output := d.WantCommand(nil, 0, leftOut, "redrive", d.Queue)
	d.Answered("after")
	d.Posts("before", 1)

	until := fixture.Submatch(t, output, `select them with --until (\S+)`)
	d.WantCommand(nil, 0, "", "dead-letters", "retry", d.Queue, "--until", until)
	d.Answered("before")
}

// Catches: a bulk retry that repeats the work of a resend, after a loss that no replica saw or while the store is down;
// and a dead letter from before the loss that cannot be marked as done.
func TestCommandsAllowForALossThatNoReplicaNoticed(t *testing.T) {
	t.Parallel()
	redis := fixture.New(t).StartRedis(testkit.RedisOptions{Volatile: true})
	d := fixture.NewDeploymentOn(t, fixture.Shared.Broker, redis, func(r testkit.Received) testkit.Action {
		if r.Key == "resent" && r.Number == 1 {
			return testkit.Action{Status: http.StatusUnprocessableEntity}
		}
		return testkit.Action{Works: true, Close: r.Key == "unknown"}
	})
	r := d.Start(d.WithoutBrake("the first messages fail"))
	d.Publish("resent", "unknown")
	d.WaitDepth(d.Dead, 2)
	r.Terminate()

	retry := []string{"dead-letters", "retry", d.Queue, "--reason", "rejected"}
	done := []string{"dead-letters", "done", d.Queue, "--id", "unknown", "--yes", "--backup", filepath.Join(t.TempDir(), "done.jsonl")}

	d.Must(redis.Kill())
	d.WantCommand(nil, 1, "the store cannot tell whether it has lost records", retry...)
	d.WantCommand(nil, 1, "connection refused", "redrive", d.Queue)
	d.WantCommand(nil, 0, "would be put back to "+d.Queue+": 1", "redrive", d.Queue, "--since", "1h", "--dry-run")

	d.Must(redis.Start(d.Ctx))
	d.WantCommand(nil, 1, "left out: 1 dead letter (old). The store shows no trace of a replica", retry...)
	d.WantCommand(nil, 1, "its record is not in this store", done[:len(done)-2]...)

	r = d.Start()
	d.Until("a marker", func() (bool, error) {
		return strings.Contains(r.RunCommand(d.Settings(), "inspect", d.Queue, "c").Notes, "The store's records begin at"), nil
	})
	d.WantCommand(nil, 1, "left out: 1 dead letter (old). They are older than the store's records", retry...)

	undo := fixture.Submatch(t, d.WantCommand(nil, 0, "marked as done: 1", done...), `To undo: (.*)`)
	d.Paste(nil, undo, "successes forgotten: 1")
	d.Publish("unknown")
	d.WaitDepth(d.Dead, 3)
	d.Posts("resent", 1)
	d.Posts("unknown", 1)
}
