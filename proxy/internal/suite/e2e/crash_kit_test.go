package e2e

// crashEnv shortens what a takeover waits for.
func crashEnv() env { return env{"FORWARD_TIMEOUT": "4s", "DEDUP_LEASE": "2s"} }
