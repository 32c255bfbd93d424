// Package contract tests the built binary where only real servers can show its behaviour: commands and exit codes, check and its
// remedies, logins, permissions, TLS and the records in Redis. Package scripted tests the logic, and e2e crashes and outages.
// It also validates the binary's HTTP traffic against the OpenAPI files in docs.
//
// The tests share one broker and one Redis, and each has its own queues and key prefix. Every replica must exit with code 0
// after SIGTERM, have no data race, log only in its format, and never reveal a password.
package contract
