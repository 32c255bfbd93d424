// Package answer defines how commands and the admin API answer: errors with an exit code and an HTTP status, JSON,
// quoting.
//
// This package is a part of the program, and not meant for import.
package answer
