// Package claims tests IDs, claims and records: what counts as a duplicate or a conflict, and what follows a crash or a
// slow or lost store.
package claims
