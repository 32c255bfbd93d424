// Package check verifies the history of a fault run against the guarantees.
//
// It is independent of rabbitonce's code. It compares what was recorded at the publisher, the network, the service, Redis
// and the queues with docs/5-reference/guarantees.md.
//
// A broken guarantee is a Violation. An event that the guarantees allow but that is worth counting is a Remark.
//
// This one checker judges all runs with random faults. That includes the simulation, which tries thousands of schedules
// in virtual time, but cannot stop real processes.
//
// Probes measure when the service, the store or a replica lags, as on a busy machine. A lag moves the times that the
// checker compares, and can use up a lease. It never excuses a loss or an unflagged repeat.
//
// To prove that the checker notices violations, tests give it forged journals, and journals of deliberately broken
// programs.
package check
