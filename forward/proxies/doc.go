// Package proxies recognises web servers and proxies by their answers. Everything that rabbitonce knows of one is its
// row in table.go.
//
// This package is a part of the program, and not meant for import.
package proxies
