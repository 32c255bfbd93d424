package dedup

import (
	"net"
	"regexp"

	"rabbitonce/dedup/claimtable"
)

// manualAddress is the program's output.ManualAddress, which this library cannot import. .ci/module sets both.
const manualAddress = ""

// Risks returns the settings by which a Redis server can lose or miss records. An unknown setting is no risk.
func (s Server) Risks() (risks []claimtable.Warning) {
	const effect = ", and duplicates of their messages are processed again"

	if s.hasEvictionPolicy() && !s.Unlimited {
		risks = append(risks, claimtable.Warning{
			Cause:  "Redis has maxmemory-policy " + s.Eviction + ": a full server evicts records" + effect,
			Remedy: s.HowToSet("maxmemory-policy", "noeviction"),
		})
	}

	if s.Volatile {
		// A server that restarts with appendonly yes, but has no append-only file yet, ignores its snapshot.
		remedy := s.caveat() + "run " + s.SetCommand("appendonly", "yes") + ", and " + s.SetCommand("appendfsync", "always") +
			". Only then put both settings into its configuration: a change of the file alone empties Redis at its next start"
		if s.Managed {
			remedy = "on your own server, follow " + manualAddress + "docs/5-reference/stores.md#persistence-and-failover; " +
				"otherwise turn on your provider's persistence; if it has none, use DEDUP_STORE=sql, " +
				"or replicas with DEDUP_WAIT_REPLICAS (" + manualAddress + "docs/5-reference/stores.md#managed-redis)"
		}
		risks = append(risks, claimtable.Warning{
			Cause:  "Redis has appendonly no: a restart or crash loses the records that no snapshot holds" + effect,
			Remedy: remedy,
		})
	}

	if s.Role == "active-replica" { // KeyDB
		risks = append(risks, claimtable.Warning{
			Cause: "Redis has active-replica yes: each node grants claims by itself, " +
				"so replicas of rabbitonce that use different nodes both process a duplicate",
			Remedy: "make all replicas use the same node, and make the other nodes read-only replicas of it, with active-replica no",
		})
	}
	return risks
}

// CertainRisks returns those of Risks against which nothing else can protect. Without persistence, records may survive
// in the replicas of DEDUP_WAIT_REPLICAS.
func (s Server) CertainRisks(waitReplicas int) []claimtable.Warning {
	s.Volatile = s.Volatile && waitReplicas == 0
	s.Role = "" // an active replica is harmless if all replicas of rabbitonce use the same node
	return s.Risks()
}

func (s Server) hasEvictionPolicy() bool { return s.Eviction != "" && s.Eviction != "noeviction" }

// caveat precedes all advice for a server that may be a cache, because the advice as a whole would break it.
func (s Server) caveat() string {
	if !s.hasEvictionPolicy() {
		return ""
	}
	return "if this Redis is a cache, use another, or DEDUP_STORE=sql, because a full cache that may not evict refuses writes. Otherwise "
}

// plainHost matches a host that needs no quotes in a shell.
var plainHost = regexp.MustCompile(`^[\w.:-]+$`)

// HowToSet tells an operator how to change a setting of a Redis server, both permanently and at once.
func (s Server) HowToSet(name, value string) string {
	if s.Managed {
		return s.caveat() + "set " + name + " " + value + " in your provider's settings, such as a parameter group"
	}
	return s.caveat() + "set " + name + " " + value + " in its configuration, and run " + s.SetCommand(name, value)
}

// SetCommand returns the shell command that changes a setting until the server restarts.
func (s Server) SetCommand(name, value string) string {
	cli := "redis-cli"
	if s.Product == "Valkey" {
		cli = "valkey-cli"
	}
	if host, port, err := net.SplitHostPort(s.Address); err == nil && plainHost.MatchString(host) {
		cli += " -h " + host + " -p " + port
	}
	return cli + " CONFIG SET " + name + " " + value
}
