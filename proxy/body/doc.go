// Package body holds the ways to build a request's body from a message: templates and jq programs, and the scanner of
// JSON that both use.
//
// Templates and jq programs only build a body, and send nothing. Loops in templates could not replace jq, because
// orders also need sums, dates and code tables. A program without a result is an error, because a skip would let a
// mistyped select lose orders.
package body
