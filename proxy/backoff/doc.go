// Package backoff computes growing pauses with jitter.
package backoff
