// Package console serves `rabbitonce console`, the web pages on which an operator views and handles dead letters.
//
// Package deadletters does the work. Each call of it runs as a task (tasks.go), and one task runs at a time, which
// bounds the memory. Each task belongs to the page that has started it, and waits for those of other tabs. A page whose
// task is quick is answered at once. Otherwise the same URL shows the progress first (reading.go, progress.go).
//
// An action on several dead letters has two steps: confirm.go saves their names in a plan and shows their number, and
// actions.go acts on exactly those names. comparison.go leads to two such plans, from the answer of the application's
// database. Every page works without its script, which only adds live progress and shortcuts.
//
// Text from a dead letter is untrusted. It reaches a page only through g.Text or an attribute, and invisible characters
// are shown as escapes.
//
// If a replica answers at ADMIN_ADDR, the search finds its recent retries too, but only by their IDs. A list then also
// says if the queue is held.
package console
