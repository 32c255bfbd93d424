// Package applications tests the settings of docs/2-adopt/unchanged-application.md against real WordPress, Gitea and Trac.
//
// Each test sends 200 IDs twice to two replicas, kills a replica and the application, and requires exactly 200 rows.
//
// Run it with `make applications`. Each application runs as its makers ship it, on a loopback port, and calls no other host.
package applications
