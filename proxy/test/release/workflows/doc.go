// Package workflows checks that every test is in a job of CI or in the weekly run. A mistyped build tag would otherwise
// hide a file from both.
//
// It asks make what each job would run, and reads the go commands in the answer. `make lint` runs it.
package workflows
