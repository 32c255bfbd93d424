// Package wait waits on a channel until a context ends, and then returns the cause.
package wait
