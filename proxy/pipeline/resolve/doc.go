// Package resolve finds out what became of a request with an unknown outcome: by a lookup or a search, or from the service's table.
//
// The table and the search cannot see every running request, so their "not done" is provisional. So is that of a lookup
// which reads the request's own item. These rules keep such an answer from repeating work:
//
//   - It is never written to the record with the operation clear.
//   - The replica claims again with the same token. It sends only if the record still has the same attempt and time of
//     first claim, and the request is flagged.
//   - The replica asks again before each later request, and before a dead letter.
//
// A search adds no operation to the claim protocol. Package search has its controls, and package delivery its rules for slow
// requests, doubtful rejections and corrections.
//
// Some settings send messages without deduplication. After an unknown outcome, such a message is dead-lettered without
// a lookup.
//
// A lookup by status counts any 2xx as done, whatever FORWARD_STATUS_DONE says. A made-up ID must get 404. That test
// can miss a server that answers every ID with a 2xx, if it is only one of several behind a load balancer. Apache
// answers 404 by itself for the IDs "." and "..".
package resolve
