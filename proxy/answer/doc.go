// Package answer defines how commands and the admin API answer: errors with an exit code and an HTTP status, JSON,
// quoting.
package answer
