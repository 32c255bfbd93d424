// Package forward sends one message to the service as one POST, over HTTP or FastCGI, and reports the outcome.
//
// A Client serves one queue. Post builds the request (headers.go), sends it (post.go) on a new or pooled connection
// (conn.go, pool.go), reads the answer (answer.go) and maps it to an Outcome (classify.go). Probe checks that the
// service accepts requests. Lookup asks the service about a request whose outcome is unknown. Errors never contain
// secrets (internal/secret). FastCGI differs only in its URLs (fastcgi_target.go) and on the wire (protocol.go,
// fastcgi_post.go).
//
// A Login supplies the session for these requests (session.go). The health check (healthcheck.go) shows when a session
// has ended, and whether a rejection was due to that (rejection.go).
//
// # Guarantees
//
// One call of Post puts at most one POST on the wire. Post tries a second connection only if a pooled one accepted no
// byte. The Transport of net/http retries in more cases, so this package does not use it.
//
// A failed request is Unreachable only if no byte of it was handed to the operating system, or if the port provably
// refuses plain HTTP (tlsport.go) or speaks another protocol (wrongport.go). Every other request without a complete
// answer is Unknown, because the service may have done the work.
//
// A success counts when the exchange has ended. Post reads a long one to its end (answer_rest.go), and finishes the upload
// after an early one (upload.go), because hanging up would abort the handler.
//
// # Life cycle and goroutines
//
// New opens no connection. Post runs on the caller's goroutine. A second goroutine writes a large body while the answer
// is read, and ends before Post returns. A timer closes connections that were idle for too long, and Close closes the
// rest. A login runs on a goroutine of its own, which Close ends and waits for.
package forward
