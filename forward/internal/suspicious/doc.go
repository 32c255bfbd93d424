// Package suspicious warns of answers that count as done although the handler may not have done the work. It only
// guesses, so it never changes an outcome.
//
// A [Detector] names what is wrong with an answer, and neither allocates nor locks for an ordinary one. A [Reporter]
// logs the findings and keeps them for the status page. Both are safe for concurrent use.
//
// The proxy's own answer is recognised only for Caddy. Over HTTP, a fatal error is found only in the first 64 KiB.
package suspicious
