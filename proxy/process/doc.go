// Package process wires the queues, the store and the publisher together, runs them and shuts them down.
//
// This package is a part of the program, and not meant for import.
package process
