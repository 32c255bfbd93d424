// Package wait has waits that a context can interrupt, and the length of a growing pause. An interrupted wait returns
// the context's cause.
package wait
