package check

import (
	"context"
	"fmt"

	"rabbitonce/dedup"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/output/remedy"
)

// checkRedisStore checks that Redis or Valkey accepts claims. Even if not, it examines each server's settings. rate is
// the expected number of messages a second, or 0 if unknown.
func checkRedisStore(ctx context.Context, cfg *config.Config, store *dedup.Store, rate float64) (findings []finding) {
	probeErr := store.Probe(ctx, config.ProbeKey(cfg))
	if probeErr == nil {
		probeErr = store.ProbeOptions(ctx, config.ProbeKey(cfg))
	}
	if probeErr != nil {
		findings = append(findings, storeFailure(ctx, probeErr))
	} else {
		findings = append(findings, acceptsClaims())
	}

	servers, err := store.Examine(ctx)
	if err != nil && probeErr == nil { // report only the first failure
		findings = append(findings, storeFailure(ctx, err))
	}

	for _, server := range servers {
		answered := server.RoundTrip > 0
		if answered {
			subject := findingSubject("store " + server.Address)
			findings = append(findings, adviseServer(subject, server, cfg.Dedup)...)
		}
	}
	return append(findings, forecastMemory(cfg, servers, rate)...)
}

// adviseServer describes one Redis server, and reports whatever could make it refuse claims or lose records.
func adviseServer(subject findingSubject, server dedup.Server, cfg dedup.Config) []finding {
	const tripsPerClaim = 1

	findings := []finding{subject.ok("%s", describeServer(server))}
	findings = append(findings, adviseTiming(subject, server, tripsPerClaim)...)
	for _, risk := range server.Risks() {
		advice := remedy.Restore(risk.Remedy, remedy.Shell(server.SetCommand("maxmemory-policy", "noeviction")),
			remedy.Shell(server.SetCommand("appendonly", "yes")), remedy.Shell(server.SetCommand("appendfsync", "always")))
		findings = append(findings, subject.warn(risk.Cause, noRemedy).advise(advice))
	}

	if !server.Told { // the server did not answer INFO
		return append(findings, subject.warn(
			"the server refuses INFO, so evictions go unnoticed, and an upgrade or a restart of Redis can make needless dead letters",
			"grant the Redis user +info. If a proxy refuses it, point REDIS_URL at Redis itself"))
	}

	if server.Role == "slave" || server.Role == "replica" { // Dragonfly reports the latter
		findings = append(findings, subject.fail("the server is a replica",
			"point REDIS_URL at the primary, or at the sentinels with REDIS_SENTINEL_MASTER"))
	}

	findings = append(findings, adviseMemory(subject, server)...)
	findings = append(findings, advisePersistence(subject, server)...)
	return append(findings, adviseDurability(subject, server, cfg.WaitReplicas)...)
}

// adviseMemory reports a Redis server whose eviction policy is unknown, or that uses more than 90% of its memory.
func adviseMemory(subject findingSubject, server dedup.Server) (findings []finding) {
	if server.Eviction == "" {
		findings = append(findings, subject.info(
			"its maxmemory-policy is unknown: if this Redis is a cache, use another; otherwise make sure that it is noeviction"))
	}

	ninetyPercent := server.MaxMemory / 10 * 9
	almostFull := server.MaxMemory > 0 && server.UsedMemory > ninetyPercent
	if !almostFull {
		return findings
	}

	suggestedLimit := 2 * max(server.UsedMemory, server.MaxMemory)
	advice := memoryRemedy(server, suggestedLimit)
	// A full server that evicts still accepts claims, so it gets only the warning.
	if server.Eviction == "noeviction" && server.UsedMemory >= server.MaxMemory {
		return append(findings, subject.fail("its memory is full, so it refuses claims", noRemedy).advise(advice))
	}
	return append(findings, subject.warn("its memory is almost full", noRemedy).advise(advice))
}

// advisePersistence says what a crash can lose, unless that is nothing, or Server.Risks reports it.
func advisePersistence(subject findingSubject, server dedup.Server) []finding {
	const whoNeedsAlways = "if the service has no inbox, "

	switch {
	case server.Volatile || server.AppendFsync == "always":
		return nil
	case !server.AppendOnly:
		return []finding{subject.info("its persistence is unknown: make sure that it keeps its data through a crash")}
	case server.AppendFsync == "":
		return []finding{subject.info("its appendfsync is unknown: " + whoNeedsAlways + "make sure that it is always")}
	default:
		return []finding{subject.info("with appendfsync %s, a crash of its machine loses the latest records: "+
			whoNeedsAlways+"set appendfsync always", server.AppendFsync)}
	}
}

// adviseDurability reports a Redis server that cannot save, or that has fewer than waitReplicas replicas.
func adviseDurability(subject findingSubject, server dedup.Server, waitReplicas int) (findings []finding) {
	if server.SavingFailed {
		findings = append(findings, subject.warn("its last attempt to save failed", "see the server's log"))
	}

	if server.Replicas < waitReplicas {
		message := fmt.Sprintf("no success can be recorded with %d replica(s) connected and DEDUP_WAIT_REPLICAS=%d",
			server.Replicas, waitReplicas)
		findings = append(findings, subject.fail(message, "add replicas or lower it"))
	}
	return findings
}

// describeServer summarizes a Redis server in one line. If the server did not answer INFO, only its timing is known.
func describeServer(server dedup.Server) string {
	timing := describeTiming(server)
	if !server.Told { // INFO was refused
		return timing
	}

	memory := megabytes(server.UsedMemory)
	if server.MaxMemory > 0 {
		memory += " of " + megabytes(server.MaxMemory)
	} else {
		memory += ", no limit"
	}
	return fmt.Sprintf("%s %s, %s, %d replica(s), %s, memory %s",
		server.Product, server.Version, server.Role, server.Replicas, timing, memory)
}

// memoryRemedy recommends a maxmemory of neededBytes plus a quarter.
func memoryRemedy(server dedup.Server, neededBytes int64) remedy.Text {
	const mebibyte = 1 << 20 // what Redis means by "mb"

	withHeadroom := neededBytes * 5 / 4
	roundedUp := (withHeadroom + mebibyte - 1) / mebibyte
	limit := fmt.Sprintf("%dmb", roundedUp)
	return remedy.Restore(server.HowToSet("maxmemory", limit), remedy.Shell(server.SetCommand("maxmemory", limit)))
}
