package dedup

import "testing"

func TestReplicasMakeUpForPersistenceButNotForEviction(t *testing.T) {
	const waitReplicas = 1

	wantEqual(t, "without replicas", 1, len(Server{Volatile: true}.CertainRisks(0)))
	wantEqual(t, "with replicas", 0, len(Server{Volatile: true}.CertainRisks(waitReplicas)))
	wantEqual(t, "with eviction", 1, len(Server{Volatile: true, Eviction: "allkeys-lru"}.CertainRisks(waitReplicas)))
}
