//go:build e2e

package commands

import (
	"os"
	"testing"

	"rabbitonce/proxy/internal/dev/kit/fixture"
	"rabbitonce/proxy/internal/dev/kit/must"
)

func TestTheBrokersListsTellReplicasApart(t *testing.T) {
	t.Parallel()
	d := fixture.NewDeployment(t, nil)
	host, err := os.Hostname()
	d.Must(err)

	var tags, names []string
	for _, r := range []*fixture.Replica{d.Start(), d.Start()} {
		r.WaitConsuming()
		id := r.WaitStatus("it answers", func(fixture.Status) bool { return true }).Replica
		tags = append(tags, "rabbitonce-"+host+"-"+id)
		names = append(names, "rabbitonce consumer on "+host+", replica "+id)
	}

	must.Contain(t, d.Ctl("list_consumers", "consumer_tag"), tags...)
	must.Contain(t, d.Ctl("list_connections", "client_properties"), names...)
}
