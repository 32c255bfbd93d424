// Package backoff computes growing pauses with jitter.
//
// This package is a part of the program, and not meant for import.
package backoff
