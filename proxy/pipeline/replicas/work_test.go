package replicas

import (
	"testing"

	"rabbitonce/proxy/status/backlog"
)

func TestWorkMemosAreSharedWithOtherVersions(t *testing.T) {
	const released = "abc 7 1.5 true false true false 9" // as the previous release writes it

	want := sharedWork{
		processID: "abc",
		queue:     7,
		work:      backlog.Work{Rate: 1.5, Moved: true},
		profile:   profile{subscribed: true, idFrom: 9},
	}
	if want.text() != released {
		t.Errorf("wrote %q, want %q", want.text(), released)
	}

	for _, text := range []string{released, released + " later"} {
		if got, ok := parseWork(text); !ok || got != want {
			t.Errorf("%q: got %+v, %t", text, got, ok)
		}
	}
}
