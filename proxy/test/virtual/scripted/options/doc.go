// Package options tests the features that a setting turns on: batches, long work, ordering, replies and publishing.
package options
