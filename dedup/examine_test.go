package dedup

import "testing"

func TestServerReadsValkey(t *testing.T) {
	var got Server
	got.parseInfo("# Server\r\nredis_version:7.2.4\r\nserver_name:valkey\r\nvalkey_version:8.1.1\r\n# Replication\r\nrole:slave\r\nconnected_slaves:2\r\n" +
		"used_memory:15\r\nmem_not_counted_for_evict:3\r\nmaxmemory:34\r\nmaxmemory_policy:noeviction\r\naof_enabled:1\r\naof_last_write_status:err\r\n")
	want := Server{
		Told: true, Product: "Valkey", Version: "8.1.1", Role: "slave", Replicas: 2, Eviction: "noeviction",
		UsedMemory: 12, MaxMemory: 34, AppendOnly: true, SavingFailed: true,
	}
	wantEqual(t, "result", want, got)
}

func TestSettingsThatInfoOmitsAreNoRisk(t *testing.T) {
	var server Server
	server.parseInfo("redis_version:7.4.0\r\nrole:master\r\n")

	wantEqual(t, "risks", 0, len(server.Risks()))
}
