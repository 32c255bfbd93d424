// Package forward sends one message to a service as one POST, over HTTP or FastCGI, and says what the answer means.
// It needs no broker and no store. To skip duplicates, claim each ID with package dedup first.
//
// A [Client] serves one queue. For this one, 204 is the only status that means success:
//
//	config := forward.Config{
//		URL:         serviceURL, // such as http://127.0.0.1:8080/orders
//		Timeout:     30 * time.Second,
//		Concurrency: 1,
//		OnUnknown:   forward.UnknownRetry,
//	}
//	if err := config.StatusDone.EnvDecode("204"); err != nil {
//		log.Fatal(err)
//	}
//
//	client, err := forward.New(config, "orders")
//	if err != nil {
//		log.Fatal(err)
//	}
//	defer client.Close()
//
//	request := &forward.Request{
//		IdempotencyKey: "order-17",
//		Attempt:        1,
//		ContentType:    "application/json",
//		Body:           []byte(`{"amount": 2490}`),
//	}
//	result := client.Post(context.Background(), request)
//
//	fmt.Println(result.Status, result.Outcome, result.Outcome == forward.Done)
//
// URL, Timeout, Concurrency and OnUnknown are required. The defaults in the tags of [Config] apply only when the rabbitonce
// command reads its environment. Without StatusDone, every 2xx is a success, even the 200 of a login page or of a script that has
// crashed.
//
// # Outcomes
//
// [Client.Post] returns no error, but a [Result]. Judge it by its Outcome, because Err is nil for many a failure:
//
//   - [Done]: the service has done the work.
//   - [Defer]: it asks for the message later, as with 429 or 503. Result.RetryAfter has the delay, if it named one.
//   - [Fail]: this attempt failed, as with 404, and another may succeed.
//   - [Reject]: no attempt will succeed, as with 400.
//   - [Unreachable]: the service got no request, so it is safe to send again.
//   - [Unknown]: the work may have been done, as after a timeout, a 502, or a 2xx that StatusDone lacks. If you send the
//     message again, set Request.OutcomeUnknown.
//   - [Accepted]: the service has started a job, and will report to Request.ReportURL.
//
// The service can also name the outcome in a header, such as Delivery-Action: done. That takes precedence over the status,
// and over StatusDone.
// Result.Why names the rule that has decided. docs/5-reference/http.md lists all statuses and headers.
//
// # What the caller does
//
// Post sends at once, and only once. Retries are up to the caller, and so is keeping to Config.Rate, Config.Concurrency,
// Config.OnUnknown and Config.UnknownMax. Choose [UnknownRetry] only for a service that skips repeats. Under every other
// policy, Post also returns Unknown for an error that came late, or from the web server. Under [UnknownDeadLetter] and
// [UnknownLookup], it does so for every error that can follow saved work, such as 500.
//
// With a claim of package dedup, set Request.Attempt to claim.Record.Attempts, Request.OutcomeUnknown to
// claim.Record.EverUnknown, and Request.Lease to claim.Lease. Then end the claim by the outcome: with Succeed after Done,
// Release after Unreachable, Bury after Reject, and Wait after Defer or Fail. After Unknown, Wait if the service skips
// repeats, and otherwise Bury. Accepted needs a ReportURL, and cannot occur without one. Release sets no delay, so pause
// before you claim again.
//
// Keep Config.Timeout below the claim's Deadline, so that the request has ended before another claim can be granted.
//
// # Guarantees
//
// One call of Post puts at most one POST on the wire. Post tries another connection only if the previous one got no byte
// of the request. The Transport of net/http retries in more cases, so this package does not use it.
//
// A failed request is Unreachable only if no byte was handed to the operating system, or if the port
// provably refuses plain HTTP or speaks another protocol. Every other request without a complete answer is Unknown,
// because the service may have done the work.
//
// A request is written at once, and up to 16 KiB of body in one write. To learn beforehand whether a server still reads, a
// client would have to change the shape or timing of its bytes, and some server depends on each.
//
// Hanging up would abort the service's handler. So Post reads a successful answer to its end, even a long one. If that
// answer comes before the request's body is sent, Post finishes sending it.
//
// Errors never contain secrets.
//
// # Life cycle
//
// [New] opens no connection. Post runs on the caller's goroutine, and several calls may run at once. Connections are
// kept for later requests. [Client.Close] closes them, and ends a login that is running.
package forward
