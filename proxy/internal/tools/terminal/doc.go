// Package terminal lays out a command's text for a reader at a terminal.
package terminal
