// Package scripted has, in the packages below it, the tests of the whole program's logic in virtual time: one story at a time, in
// the simulated world of package world. The helpers that they share are in package story.
//
// A test runs under the default FORWARD_ON_UNKNOWN, as users do, unless its subject needs another policy.
package scripted
