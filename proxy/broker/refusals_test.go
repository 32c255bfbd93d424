package broker

import (
	"slices"
	"testing"
)

func TestARefusedNameIsListedOnce(t *testing.T) {
	reply := &AMQPError{
		Code: AccessRefused, Server: true, Recover: true,
		Reason: "ACCESS_REFUSED - access to exchange 'amq.default' in vhost '/' refused for user 'sidecar'",
	}

	var refusals Refusals
	for range 4 {
		refusals.Add(ExplainOn(AccessWrite, reply))
	}

	if got := refusals[0].Names; !slices.Equal(got, []string{"amq.default"}) {
		t.Errorf("names: %q", got)
	}
}
