// Package login obtains and renews the session with which a queue's requests are sent.
//
// A login only supplies a token or cookies. It never repeats a message, and never changes an outcome. So a message whose
// session has ended uses an attempt: deferring it would repeat declined or saved work without limit. Only the health
// check decides that a session has ended, because services say so with any status.
//
// Sessions stay in the process, since sharing them would put secrets and a lock into the store. The library x/oauth2
// would not do: it neither pauses after a refusal nor notices a revoked token.
//
//   - [Request] is one login on the wire, and answer.go reads a [Session] from its answer.
//   - [Cache] holds the session of all queues with equal settings, and records what becomes of it. pauses.go limits how
//     often logins follow each other, because failed logins can lock an account.
//   - [Source] is one queue's access to a cache. It acts on the queue's state, which state.go decides.
//
// Logins happen on use: there is no timer. Each runs on a goroutine of the source that found it due, and [Source.Close]
// waits for it. No caller's context ends a login, because a service may count one that is cut off as a failed one.
//
// rabbitonce logs in again:
//
//   - when it uses a session after 75% of its lifetime. Requests go on with the old session meanwhile, up to 90%;
//   - when the health check fails with an answer other than 502 to 504. That check follows failed and rejected
//     requests. A 429, Retry-After, or a 5xx that a made-up session does not get, renews only a session that is over
//     five minutes old;
//   - before a request while the brake is on, at most once in five minutes. A session can pass the health check
//     although its CSRF token has expired.
//
// A queue waits until its health check has failed once with a made-up session. If FORWARD_STATUS_DONE lists an error
// status, such as 404 for a deletion, that answer counts only if the health check then passes with the same session.
// Otherwise the outcome is unknown. Batches may count 200 as success without FORWARD_DONE_TEXT.
//
// Of a failed login's answer, only the status, the error's code and a redirect's target are shown. A 429's Retry-After
// lengthens the pause that follows.
//
// A request waits for a missing session for at most a tenth of FORWARD_TIMEOUT, and that wait is part of the timeout.
//
// A 200 without a token may mean a wrong password or an outage, and its text is no safe guide. So it gets the tries of a
// refusal, and an early one if the password has worked in this process.
package login
