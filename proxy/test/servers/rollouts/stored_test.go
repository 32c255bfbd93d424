//go:build e2e

package rollouts

import (
	"encoding/json"
	"net/http"
	"testing"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

func TestThePreviousReleaseLeavesWorkThatIsFinished(t *testing.T) {
	finishWorkOf(t, testkit.ReleasedCommit)
}

func TestWorkThatThePreviousReleaseRejectedFor406IsMarkedAsDone(t *testing.T) {
	t.Parallel()
	withoutInbox := fixture.Env{"FORWARD_ON_UNKNOWN": "deadletter"}

	d := fixture.NewDeployment(t, fixture.ForPrefix("saved", testkit.Action{Status: http.StatusNotAcceptable}))
	r := d.StartBinary(fixture.BuildCommit(t, testkit.ReleasedCommit), withoutInbox)
	r.WarmUp()
	d.Publish("saved")
	r.WaitMetric(`rabbitonce_dead_letters_total{queue="{queue}",reason="rejected"}`, 1)
	r.Terminate()

	r = d.StartBinary(fixture.Shared.Binary, withoutInbox)
	d.RunDeadLetters("done", "--status", "406", "--yes")
	d.Publish("saved")
	r.WaitMetric(`rabbitonce_deliveries_total{outcome="duplicate",queue="{queue}"}`, 1)
	d.NoDeadLetters()
}

func TestOldReleasesLeaveWorkThatIsFinished(t *testing.T) {
	t.Parallel()
	for _, commit := range fixture.OldReleases() {
		t.Run(commit[:7], func(t *testing.T) { finishWorkOf(t, commit) })
	}
}

func finishWorkOf(t *testing.T, commit string) {
	t.Parallel()
	released := fixture.BuildCommit(t, commit)

	for name, test := range map[string]func(*testing.T){
		"messages":            func(t *testing.T) { handOverVersions(t, released, fixture.Shared.Binary) },
		"mended dead letters": func(t *testing.T) { mendReleasedDeadLetters(t, released) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t)
		})
	}
}

// mendReleasedDeadLetters has a release write dead letters, and the present version mend and process them.
func mendReleasedDeadLetters(t *testing.T, released *testkit.Binary) {
	d := fixture.NewDeployment(t, fixture.ForPrefix("unknown", testkit.Action{Close: true}))
	r := d.StartBinary(released, fixture.Env{"FORWARD_ON_UNKNOWN": "deadletter"})
	r.WarmUp()
	d.Publish("unknown", "")
	r.WaitMetric(`rabbitonce_dead_letters_total{queue="{queue}",reason="unknown-outcome"}`, 1)
	d.Service.Behave(fixture.Always(testkit.Action{Status: http.StatusUnprocessableEntity}))
	d.Publish("edited", "retried")
	r.WaitMetric(`rabbitonce_dead_letters_total{queue="{queue}",reason="rejected"}`, 2)
	r.WaitMetric(`rabbitonce_dead_letters_total{queue="{queue}",reason="missing-id"}`, 1)
	r.Terminate()

	d.Service.Behave(fixture.Always(testkit.Action{Status: http.StatusOK}))
	r = d.Start()

	var listing fixture.Listing
	d.Must(json.Unmarshal([]byte(d.RunDeadLetters("list", "--status", "422", "--since", "1h", "--json")), &listing))
	must.Equal(t, "rejected", 2, len(listing.DeadLetters))
	edit := `echo '{"new":1}' | rabbitonce dead-letters edit ` + d.Queue + " --id edited --file -"
	d.Paste(fixture.Env{"ADMIN_ADDR": "none"}, edit, "with the ID edited")
	d.RunDeadLetters("edit", "--reason", "missing-id", "--keep-body")
	d.RunDeadLetters("retry", "--id", "retried")
	d.RunDeadLetters("done", "--id", "unknown", "--yes")
	d.Publish("unknown")
	r.WaitMetric(`rabbitonce_deliveries_total{outcome="done",queue="{queue}"}`, 3)
	r.WaitMetric(`rabbitonce_deliveries_total{outcome="duplicate",queue="{queue}"}`, 1)
	d.NoDeadLetters()
}
