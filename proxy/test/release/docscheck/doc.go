// Package docscheck runs the commands shown in the documentation.
//
// Run it with `make docs-commands`. The tests have their own network and hosts file (world_test.go), so the standard ports are
// free and names such as rabbitmq, BROKER and POD resolve locally. Each code block runs unchanged in bash.
//
// docs/1-learn/quickstart.md runs from top to bottom in a copy of the repository, and must produce the output that it shows
// (tutorial_test.go). Blocks of other pages run one by one against a running rabbitonce that has succeeded and dead-lettered
// messages (setup_test.go). There, kubectl and make are fakes (standins_test.go).
//
// # Directives
//
// A comment above a block skips it. The output ends with a list of skipped blocks and of commands that a fake could not run.
//
//	<!-- docs-check: not run: it needs a cluster -->
//
// For a command that keeps running, a comment names the output to wait for before the next block starts:
//
//	<!-- docs-check: a terminal of its own, until it says ready -->
//	<!-- docs-check: terminal 3 after Ctrl-C, until it says ready -->
//
// A comment above an output can stand for steps in a browser:
//
//	<!-- docs-check: in the console, open QUEUE and ID, and send the body TEXT -->
//
// The transcript of docs/3-run/dead-letters.md runs on dead letters that are made for it (mending_test.go):
//
//	<!-- docs-check: with the forty dead letters -->
//
// The unit tests of packages proxy and forward check links, anchors and tables.
package docscheck
