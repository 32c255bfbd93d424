// Package resolver resolves unknown outcomes from the service's table, and reports what they wait for.
//
// This package is a part of the program, and not meant for import.
//
// The queue owns the goroutine of [Resolver.Run]. Lookups run in the goroutines of their deliveries.
package resolver
