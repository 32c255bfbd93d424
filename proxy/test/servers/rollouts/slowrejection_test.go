//go:build e2e

package rollouts

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

// doubtsSlowRejections is version 0.9.0, which stores a slow rejection as an unknown outcome.
const doubtsSlowRejections = "a79ff619f3a87bf30f2366c43f75a80d3170d155"

func TestOldReleaseLeavesSlowRejectionsThatCanBeCorrected(t *testing.T) {
	t.Parallel()
	released := fixture.BuildCommit(t, doubtsSlowRejections)

	want := []string{
		"corrected: rejected 400, not found: true",
		"duplicated-saved: rejected 400, not found: true",
		"retried: rejected 400, not found: true",
		"retried-saved: rejected 400, not found: true",
		"too-late-saved: rejected 400, not found: true",
		"an unconfirmed edit fails: true",
		"duplicated-saved: rejected 400, not found: true",
		"duplicated-saved: rejected 0, not found: false",
		"too-late-saved: unknown-outcome 0, not found: false",
		"corrected: 2 requests",
		"duplicated-saved: 1 requests",
		"retried: 2 requests",
		"retried-saved: 1 requests",
		"too-late-saved: 1 requests",
	}

	got := mendSlowRejections(t, released)
	must.Equal(t, "what the operator sees", strings.Join(want, "\n"), strings.Join(got, "\n"))
}

// mendSlowRejections has a release write the dead letters, and this version serve and mend them. It returns what came of that.
func mendSlowRejections(t *testing.T, released *testkit.Binary) (seen []string) {
	ids := []string{"corrected", "duplicated-saved", "retried", "retried-saved", "too-late-saved"}
	d, settings := deployDecliningService(t)

	old := d.StartBinary(released, settings)
	d.Publish("witness")
	d.Answered("witness")
	d.Publish(ids...)
	old.WaitMetric(`rabbitonce_dead_letters_total{queue="{queue}",reason="rejected"}`, float64(len(ids)))
	old.Terminate()
	old.Exits(0)

	r := d.Start(settings)
	operator := mendingOperator{d: d, settings: d.Settings(settings, fixture.Env{"ADMIN_ADDR": "none"})}
	seen = operator.describe(ids...)

	_, err := operator.run("edit", "--id", "corrected", "--file", "-")
	seen = append(seen, fmt.Sprint("an unconfirmed edit fails: ", err != nil))

	operator.mustRun("edit", "--id", "corrected", "--file", "-", "--yes")
	operator.mustRun("edit", "--id", "too-late-saved", "--file", "-", "--yes")
	operator.mustRun("retry", "--id", "retried")
	operator.mustRun("retry", "--id", "retried-saved")
	d.Publish("duplicated-saved")

	r.WaitMetric(`rabbitonce_deliveries_total{outcome="done",queue="{queue}"}`, 3)
	r.WaitMetric(`rabbitonce_deliveries_total{outcome="dead_letter",queue="{queue}"}`, 2)
	seen = append(seen, operator.describe(ids...)...)

	for _, id := range ids {
		seen = append(seen, fmt.Sprintf("%s: %d requests", id, len(d.Service.Journal.Keys()[id])))
	}
	return seen
}

// deployDecliningService answers each first request but the witness's with a slow 400. It stores the item all the same if
// the ID ends with "saved". The settings search for that item.
func deployDecliningService(t *testing.T) (*fixture.Deployment, fixture.Env) {
	d := fixture.NewDeployment(t, func(r testkit.Received) testkit.Action {
		if r.Key == "witness" || r.Number > 1 {
			return testkit.Action{Works: true}
		}
		return testkit.Action{Delay: 10500 * time.Millisecond, Works: strings.HasSuffix(r.Key, "saved"), Status: http.StatusBadRequest}
	})

	return d, searchByID(d).With(fixture.Env{"FORWARD_CONCURRENCY": "5", "FORWARD_TIMEOUT": "25s"})
}

// searchByID lets the service list its finished work, and returns the settings that search that list.
func searchByID(d *fixture.Deployment) fixture.Env {
	d.Service.Other(func(w http.ResponseWriter, r *http.Request) {
		for _, entry := range d.Service.Journal.Keys()[r.URL.Query().Get("id")] {
			if !entry.Worked.IsZero() {
				fmt.Fprintf(w, "<li>%s</li>", entry.Key)
			}
		}
	})

	return fixture.Env{
		"FORWARD_ON_UNKNOWN":  "lookup",
		"FORWARD_LOOKUP_URL":  d.Service.URL + "/search?id={id}",
		"FORWARD_LOOKUP_TEXT": "<li>{id}</li>",
		"FORWARD_HEALTH_PATH": "/health",
	}
}

// mendingOperator runs the command dead-letters.
type mendingOperator struct {
	d        *fixture.Deployment
	settings fixture.Env
}

func (o mendingOperator) run(action string, options ...string) ([]byte, error) {
	command := o.d.Process(o.settings, o.d.Binary.Path, append([]string{"dead-letters", action, o.d.Queue}, options...)...)
	command.Stdin = strings.NewReader(`{"corrected":true}`)

	var notes strings.Builder
	command.Stderr = &notes
	output, err := command.Output()

	o.d.Logf("dead-letters %s %v: %v\n%s%s", action, options, err, output, notes.String())
	return output, err
}

func (o mendingOperator) mustRun(action string, options ...string) []byte {
	output, err := o.run(action, options...)
	o.d.Must(err)
	return output
}

// describe lists and shows the dead letters, and returns a line for each, in the order of these IDs.
func (o mendingOperator) describe(ids ...string) (lines []string) {
	var listing fixture.Listing
	o.d.Must(json.Unmarshal(o.mustRun("list", "--json"), &listing))

	for _, id := range ids {
		for _, listed := range listing.DeadLetters {
			if listed.ID != id {
				continue
			}

			var detail struct {
				NotFound bool `json:"not_found"`
			}
			o.d.Must(json.Unmarshal(o.mustRun("show", listed.Name, "--json"), &detail))
			lines = append(lines, fmt.Sprintf("%s: %s %d, not found: %t", id, listed.Reason, listed.Status, detail.NotFound))
		}
	}
	return lines
}
