// Package compat tests that a Go program written against a released commit still compiles.
//
// It reads each released commit from the git history, type-checks it and today's tree, and compares every exported name of
// every package outside internal: types and signatures, fields and methods (promoted ones too), the methods that an interface
// demands, the values of constants, and which types are comparable. The tree must therefore be a clone with its history.
//
// Every exported name becomes a promise with the next release. So outside the packages that are meant for import, a name
// that the latest release lacks must be listed in testdata/allowed.txt.
//
// The comparison is not golang.org/x/exp/apidiff, which takes a type that moved to another package behind an alias as
// unchanged without looking at it. Most types of package proxy have moved that way.
package compat
