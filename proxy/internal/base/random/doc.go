// Package random makes names that no other process chooses.
package random
