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
package policy
