// Package search finds a message's work with the service's own search (http.go), or with a query in its database (sql.go).
//
// Such a search promises nothing, so each answer needs controls:
//
//   - "Found" counts if a made-up message is not found. Otherwise an echo of the query would lose work.
//   - "Not found" counts if a witness, a recent success, is found before and after, and the search for a made-up message
//     does not list it. Otherwise an expired login, a wrong filter or a lagging index would repeat work.
//
// [Search] makes single requests. [Resolver] applies the rules, and shares its witnesses with the other
// replicas. Its Run method owns the goroutines, which save the witnesses and test the search while no message is in doubt.
//
// A search looks for a mark, because services respell IDs, and one ID can contain another. The mark is one word of
// fixed length. It is derived from the record's key, so two queues never share it. Services store it, so its formula is
// permanent. To take any result for "done" would need no mark, but a filter that the service ignores would then lose
// work.
//
// A message in doubt waits for the witness that was the latest success at its first search. Under traffic, an index
// that has reached that witness has also passed the work in doubt. An older success stands in only once the search has
// shown one as recent, because a deletion and a lagging index otherwise look alike.
//
// Each request waits for FORWARD_RATE and for the pause after a 429: see pacing.go.
//
// The requests of a search can be seconds apart, so a short outage could go unnoticed between them. The message is
// therefore searched for twice, and only two answers that agree count.
//
// Under a rate, background tests use about a tenth of it at most, and give way to messages.
// TestSearchesUnderARateKeepGoodMessagesWaitingBriefly bounds how long other messages wait.
//
// For the alerts, any late message counts as waiting for the search, because a replica cannot know whether it has asked
// another one. A search that goes blind on an idle queue looks like a purge, until it misses the next success too.
//
// Under FORWARD_RATE, searches and messages take turns. While other messages wait, they get every second request.
//
// After a 429, the search waits for Retry-After, or else for a pause that grows from 1 to 32 seconds. It then repeats
// only the refused request. The status page reports a fault after eight refusals in a row, or if a request would have
// to wait over two minutes.
//
// After an unknown outcome, a message is searched for before each further request, before a dead letter, and after a
// redrive. A slow request is also searched for once its timeout has run out, and ends then if its work is found. An
// answer is inconclusive if it is cached, compressed, over 1 MiB, or has FORWARD_FAIL_TEXT. A search that is cut off,
// or gets no answer in 10 seconds, is repeated even beyond RETRY_MAX_AGE.
//
// When a search overrules an answer, the log warns with the ID and that answer. It cannot after a crash or a redrive,
// or if a duplicate of the message made the search.
//
// The controls miss an echo of the query that only some servers make, or only pages with results. More text in
// FORWARD_LOOKUP_TEXT prevents that loss. They also miss a service that stores some IDs in another spelling, which
// {mark} avoids.
//
// Without a witness, an empty search counts only after an operator's retry, and if the health path passes. Any other
// message in doubt waits for the first success, or under ORDERING becomes a dead letter. A search by ID needs a witness
// for "found" too, and firstwitness.go says how it gets one.
package search
