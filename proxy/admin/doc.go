// Package admin serves the health listener and the admin API, and has the clients that commands use.
//
// This package is a part of the program, and not meant for import.
package admin
