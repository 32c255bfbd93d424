// Package format writes counts and durations for the status page and the console.
package format
