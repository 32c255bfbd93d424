// Package publish publishes messages and waits for the broker's confirm.
//
// This package is a part of the program, and not meant for import.
//
// It has a connection of its own for dead letters, wait queues and redrives. Unlike package outbound, it gives each
// message or batch a channel to itself, and waits until a memory or disk alarm is over
// (proxy/internal/rabbit/publishconn/alarm.go).
package publish
