// Package jobs tracks the jobs that a service has accepted, limits their number and records their reports.
//
// A job is an attempt that outlives its HTTP request. Only its record in the store decides what happens to its message. What a
// [Tracker] keeps in memory serves the limit, the drain and the status, and may be lost at any time: a job counts again from
// its next report.
//
// Silence is decided by the store: once a record's lease and deadline have passed, the next claim takes it over as an unknown
// outcome. The pipeline makes that claim (longwork/follow.go) and applies FORWARD_ON_UNKNOWN. A Tracker notices silence
// only to count it and free the job's slot (outcome.go).
//
// [Tracker.Run] owns all goroutines. See docs/long-work.md for the service's side.
package jobs
