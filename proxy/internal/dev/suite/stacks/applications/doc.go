// Package applications tests the settings of docs/2-adopt/unchanged-application.md against real WordPress, Gitea and Trac.
//
// Run it with `make applications`. Each application runs as its makers ship it, on a loopback port, and calls no other host.
package applications
