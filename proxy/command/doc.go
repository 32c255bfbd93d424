// Package command implements the command line: arguments, help, output and exit codes.
//
// This package is a part of the program, and not meant for import.
package command
