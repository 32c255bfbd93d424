// Package letter names, selects, groups and displays dead letters. It does no I/O.
package letter
