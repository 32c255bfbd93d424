// Package verify implements the command verify, which tests whether a handler does the work of a message once.
//
// A run refuses what may be production (guards.go), learns what one message changes (learn.go) and where the handler
// writes (points.go), and then makes its trials (trials.go). A trial disturbs a message through package testdb, repeats
// it as the sidecar would (service.go), and counts how often its effect is there (effect.go, judge.go). Findings with
// one cause become one problem of the report (causes.go, report.go).
//
// A false alarm is the worst result, and a pass for what was not tested is the next. So only the tables of --work can
// fail a handler, what another writer changes is left out (writers.go), undisturbed messages and a second attempt must
// confirm the first flaw (confirm.go), and all doubt becomes an open question.
//
// Only requests run on other goroutines. They end with their trial.
package verify
