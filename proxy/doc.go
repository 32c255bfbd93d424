// Package proxy is the entry point of the program.
//
// The work is done by the packages below it, which docs/6-internals/architecture.md lists. To follow a message, start at
// pipeline/internal/delivery/doc.go.
package proxy
