// Package resolve finds out what became of a request with an unknown outcome: by a lookup or a search, or from the service's table.
package resolve
