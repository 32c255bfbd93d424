// Package republish copies a message for a wait or dead-letter queue, and restores the original from the copy.
// It does no I/O.
//
// This package is a part of the program, and not meant for import.
package republish
