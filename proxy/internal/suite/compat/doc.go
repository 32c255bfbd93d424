// Package compat tests that a Go program written against the released packages proxy, dedup and forward still compiles.
//
// The program in testdata/released pins every exported name with its type or signature, the fields and methods of types
// (promoted ones too), the method sets of interfaces, the values of constants, and which types are comparable.
package compat
