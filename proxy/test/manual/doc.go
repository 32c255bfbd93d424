// Package manual tests what the manual says against the source: links, tables, settings and the rooms of the architecture.
//
// The reference tables are compared with the code, because generated prose reads badly, and unchecked prose goes out of
// date. The cost is that a rename touches two places.
package manual
