// Package story has the steps, settings and checks that several packages of test/virtual/scripted share, in files by subject.
// They all act on a simulated world of package world. A helper that only one package needs stays in that package.
//
// Its options name FORWARD_ON_UNKNOWN only where the program refuses to start without it.
package story
