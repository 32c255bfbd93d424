// Package browser holds the tests of the status page in a real browser: Debian's Chromium, installed by .ci/install browser,
// against a process of the program with a real broker and a real Redis.
//
// # How the browser is driven
//
// By the DevTools protocol over two pipes (--remote-debugging-pipe): messages are JSON, with a NUL byte after each. There
// is no library in between (chromium_test.go).
//
// # What is judged
//
// In each state of the program, in light, dark, at the width of a phone and without script (look_test.go): the headline; that nothing
// is wider than the window; that all text has the contrast that WCAG 2.1 AA asks for; that every column and row of a table
// has a header; that the browser asked for nothing but the page's own files, and that neither its policy nor its script was complained of. The
// pictures are kept in .cache/page, to be looked at.
package browser
