// Package policy finds out what is in force on a queue, and how that can lose messages.
//
// A queue's rules come from its arguments, one policy and one operator policy. AMQP shows only the arguments, so a
// [Reader] gets the policies from the management API. [Judge] merges both into a [Verdict]: the [Limits] that the
// process adapts to, and each [Danger] that it warns of or refuses. A [Guard] keeps the verdict of one source queue current.
//
// Unless RABBITMQ_MANAGEMENT_URL says otherwise, the API is looked for on the broker's hosts. The operator has then not
// asked for it, so it must not make anything worse: its absence or failure is no warning, no message waits for it, and it
// stops no queue that drops messages.
//
// The API is looked for by default, because a protection that needs a setting is off where it is needed most. Stopping
// a queue that drops messages would lose good messages to save failed ones.
//
// If the API fails, the process keeps working. It stops a queue only for a policy that it has actually read, because a
// mere assumption could block a safe queue for ever. The one exception is reject mode before the first reading.
//
// A reading includes the exchanges, bindings and queues behind a source queue's dead-letter exchange. [Verdict.Routes]
// follows a routing key through them, without a request. Where they drop retried messages, a replica closes that [RetryGap].
//
// The Reader also asks for the members of the queues, which package members judges.
//
// The process runs [Reader.Run]. If the API fails, the last [Reading] stays in force. With a configured address,
// consuming waits at most 5 seconds for the first reading; only rejects may have to wait longer. Of policies with tied
// priorities, the most dangerous is assumed to apply.
//
// On some brokers, such as 3.10, this package must match the policies' patterns itself. A policy whose pattern it
// cannot parse may apply, and so causes warnings, but no refusal.
//
// Without a reading, every queue is assumed to expire, and every quorum queue to have a delivery limit. Nothing is then
// refused, unless an argument names a dead-letter exchange that does not exist. A replica can also miss the arguments
// of the dead-letter queue for its first five minutes.
//
// With an API that was only found, some warnings are left to check: a policy that only may match, the dead-letter
// queue's default delivery limit, a policy that keeps dead letters for at least DEDUP_RETENTION, and a dead-letter
// exchange that only other consumers need. The status page then warns of a [RetryGap] only in reject mode, beside
// another consumer, or if the queue has a limit of its own.
//
// A RetryGap is closed some seconds after the start, or about a minute after another consumer has left. A consumer that
// polls the queue, or is just restarting, cannot be seen, so its failures can then reach the dead-letter queue.
package policy
