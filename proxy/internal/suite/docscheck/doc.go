// Package docscheck runs what the documentation tells people to type. It has no code of its own; `make docs-check` runs it.
//
// # As it is written
//
// The tests give themselves a network and a file of host names of their own (world_test.go). So ports such as 5672 are free,
// the names that pages use for other machines, such as rabbitmq, BROKER and POD, lead to this one, and a block of a page is
// run as it stands there, in bash.
//
// # Two kinds of pages
//
// docs/quickstart.md is followed from top to bottom in a copy of the repository, with nothing in the way but what it installs
// itself (tutorial_test.go). What it shows as output has to come.
//
// Blocks of all other pages are run one by one beside a rabbitonce that works, with messages that are done and dead
// (stand_test.go). Some programs are stand-ins there (standins_test.go): kubectl knows the one pod, make says whether there is
// such a target.
//
// # What is not run
//
// is listed at the end of the output, each with its reason: what a stand-in could not do, and blocks with a comment above them:
//
//	<!-- docs-check: not run: it needs a cluster -->
//
// A command that goes on in a terminal of its own says when the next one may begin:
//
//	<!-- docs-check: a terminal of its own, until it says ready -->
//
// Links, anchors and tables are checked by the quick tests in proxy/docs_test.go and forward/docs_test.go.
package docscheck
