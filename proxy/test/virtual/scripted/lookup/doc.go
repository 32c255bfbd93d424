// Package lookup tests how an unknown outcome is settled by a lookup, a search or a table, and the logins and rate limits
// of the applications that are asked.
package lookup
