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
// Under FORWARD_RATE, searches and messages take turns, and background tests give way to both: see pacing.go.
// TestSearchesUnderARateKeepGoodMessagesWaitingBriefly bounds how long other messages wait.
//
// For the alerts, any late message counts as waiting for the search, because a replica cannot know whether it has asked
// another one. A search that goes blind on an idle queue looks like a purge, until it misses the next success too.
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
