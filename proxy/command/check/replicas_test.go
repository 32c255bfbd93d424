package check

import (
	"path/filepath"
	"strings"
	"testing"

	"rabbitonce/proxy/config"
)

// The two checks have their own connections and keys, so a fault can hit only one of them.
func TestAnUnreadablePauseIsLeftOutOnlyIfTheCheckOfTheStoreHasFailed(t *testing.T) {
	t.Parallel()

	missingSocket := filepath.Join(t.TempDir(), "redis")
	cfg, _ := config.Parse([]string{"QUEUES=orders", "RABBITMQ_URL=amqp://broker", "REDIS_URL=unix://" + missingSocket})
	unreadable := checkReplicas(t.Context(), cfg)

	afterSuccess := dropRepeats(append([]finding{acceptsClaims()}, unreadable...))
	if last := afterSuccess[len(afterSuccess)-1]; last.Level != levelFail || !strings.HasPrefix(last.Message.String(), "no message is sent") {
		t.Errorf("beside a store that accepts claims: %+v, want a failure", afterSuccess)
	}

	afterFailure := dropRepeats(append([]finding{storeSubject.fail("is down", noRemedy)}, unreadable...))
	if len(afterFailure) != 1 {
		t.Errorf("beside a store that is down: %+v, want only that", afterFailure)
	}
}
