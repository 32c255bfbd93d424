// Package redrive puts dead letters back into their queue.
//
// This package is a part of the program, and not meant for import.
//
// Each dead letter is published, confirmed, and only then acknowledged. However a run ends, every message that it was not asked to
// delete is in one of the two queues, at worst in both. A run is one pass of package reader, or two for a deletion.
//
// A run skips dead letters that are dated after its start, by this host's clock. The command dead-letters retry does
// not.
package redrive
