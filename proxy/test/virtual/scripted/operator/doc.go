// Package operator tests what an operator does to running replicas and dead letters: check, pause, drain, edit and retry.
package operator
