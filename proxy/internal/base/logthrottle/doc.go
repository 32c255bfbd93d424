// Package logthrottle keeps a repeated problem from flooding the log.
package logthrottle
