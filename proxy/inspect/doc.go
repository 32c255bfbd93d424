// Package inspect shows what the store knows about one message ID, and deletes its record on request.
//
// This package is a part of the program, and not meant for import.
package inspect
