// Package testdb measures and disturbs the test database of a service, for the command verify.
//
// Triggers hold a writer at a chosen [Point], and then give it a [Fate]. A trigger acts only while one session of this
// package holds certain advisory locks. The server ends that session if the process dies or freezes, so triggers that
// are left over do nothing.
//
// A statement is not interrupted when its context ends, because an abandoned CREATE TRIGGER could outlast the clean-up.
// Each has the time limit of package database.
//
// A DB is not safe for concurrent use. It owns one goroutine, which keeps the locks' session alive until Close.
package testdb
