// Package applications tests the settings of docs/2-adopt/applications.md against real applications, and the login script and
// the adapter of docs/4-options/adapters.md.
//
// Each test installs an application, reads its settings from the page, and publishes 200 messages twice, for two replicas. It
// kills a replica and the application with kill -9, each just after work was saved. Where rabbitonce logs in, the sessions expire
// during the test, and are also revoked. In the end, the application's database must have each item once, with every line and the
// exact sum, and there must be no dead letter.
//
// WordPress is also searched in its database. That test kills Redis and MariaDB too, and lets requests fail with 500.
//
// Run it with `make applications`. Tryton, WordPress, Gitea and Trac run as their makers ship them. The services on Django and
// Spyne are in testdata. Each listens on a loopback port, and calls no other host.
package applications
