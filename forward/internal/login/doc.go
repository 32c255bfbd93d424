// Package login obtains and renews the session with which a queue's requests are sent.
//
// A login only supplies a token or cookies. It never repeats a message, and never changes an outcome.
//
//   - [Request] is one login on the wire, and answer.go reads a [Session] from its answer.
//   - [Cache] holds the session of all queues with equal settings, and records what becomes of it. pauses.go limits how
//     often logins follow each other, because failed logins can lock an account.
//   - [Source] is one queue's access to a cache. It acts on the queue's state, which state.go decides.
//
// Logins happen on use: there is no timer. Each runs on a goroutine of the source that found it due, and [Source.Close]
// waits for it. No caller's context ends a login, because a service may count one that is cut off as a failed one.
package login
