// Package world runs whole replicas against a fake broker, store and service on a simulated network, in virtual time.
//
// A test calls [New] inside a bubble of testing/synctest, starts replicas, publishes, breaks things, lets time pass with
// time.Sleep, and then reads [World.Requests], [World.Logs] and the broker's queues. Settings are environment variables, as for
// the program. The end of the test stops everything, and the bubble finds goroutines that are left.
package world
