// Package wait has waits that a context can interrupt. An interrupted wait returns the context's cause.
package wait
