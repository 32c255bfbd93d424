// Package resolve finds out what became of a request with an unknown outcome: by a lookup or a search, or from the service's table.
//
// Some settings send messages without deduplication. After an unknown outcome, such a message is dead-lettered without
// a lookup.
//
// A lookup by status counts any 2xx as done, whatever FORWARD_STATUS_DONE says. A made-up ID must get 404. That test
// can miss a server that answers every ID with a 2xx, if it is only one of several behind a load balancer. Apache
// answers 404 by itself for the IDs "." and "..".
package resolve
