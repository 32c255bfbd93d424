// Package e2e tests the built binary through crashes and outages.
//
// Replicas run as separate processes with a real RabbitMQ, a real Redis and an HTTP service that keeps a journal. Package
// guarantees has the kill points, and package scripted the logic that needs no real server.
//
// # Faults
//
// rabbitonce has no test hooks, so all faults come from outside: SIGKILL, SIGTERM and SIGSTOP, stopped or killed servers,
// and a fault proxy in front of each server. A proxy can hold a chosen message, such as a claim's reply or an ack, and the
// service can hold a POST. A test asserts that such a barrier was reached before it kills the replica.
//
// # Assertions
//
// The tests check the service's journal, the broker's message counts and the dead letters. They use rabbitonce's logs,
// metrics and status only to know when to continue, unless those are the test's subject.
//
// A [stand] is one test's fixture on the shared servers. Each test has a comment beginning "Catches" that names the bug it
// detects.
package e2e
