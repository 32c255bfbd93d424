// Package simulation runs several replicas against a fake broker, store and service in virtual time, with random faults, and checks
// the guarantees. It has only tests: see `make simulate`.
package simulation
