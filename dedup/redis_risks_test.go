package dedup

import "testing"

func TestReplicasMakeUpForPersistenceButNotForEviction(t *testing.T) {
	const waitReplicas = 1

	wantEqual(t, "without replicas", 1, len(Server{Volatile: true}.CertainRisks(0)))
	wantEqual(t, "with replicas", 0, len(Server{Volatile: true}.CertainRisks(waitReplicas)))
	wantEqual(t, "with eviction", 1, len(Server{Volatile: true, Eviction: "allkeys-lru"}.CertainRisks(waitReplicas)))
}

func TestOnlyAProvidersOwnLogMakesUpForPersistence(t *testing.T) {
	for system, risks := range map[string]int{"Linux 6.1.0 x86_64": 1, "Amazon ElastiCache": 1, "Amazon MemoryDB": 0} {
		server := Server{Managed: true}
		server.parseInfo("os:" + system + "\r\naof_enabled:0\r\n")

		wantEqual(t, system, risks, len(server.CertainRisks(0)))
	}
}
