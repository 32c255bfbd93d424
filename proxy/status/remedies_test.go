package status

import (
	"strings"
	"testing"
)

// A database's URL is reread as a whole, but of Redis's URL only the login.
func TestOnlyRedisIsSaidToNeedARestartForANewAddressInAFile(t *testing.T) {
	for kind, want := range map[string]bool{"redis": true, "sql": false} {
		var s Snapshot
		s.StoreKind = kind
		s.Store = Dependency{Problem: "refused"}

		remedy := storeDown(&s).Remedy
		if strings.Contains(remedy, "needs a restart, also in a file") != want {
			t.Errorf("%s: %s", kind, remedy)
		}
	}
}

func TestRefusedWaitQueuesHaveARemedyWithoutThePermission(t *testing.T) {
	remedy := waitQueuePublishingDown(&Snapshot{}).Remedy

	if !strings.Contains(remedy, "Existing wait queues") || !strings.Contains(remedy, "PREFETCH") {
		t.Error(remedy)
	}
}
