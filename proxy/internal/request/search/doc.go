// Package search finds a message's work with the service's own search (FORWARD_LOOKUP_TEXT).
//
// Such a search promises nothing, so each answer stands between two controls:
//
//   - "Found" counts if a made-up message is not found, before and after. Otherwise an echo of the query would lose work.
//   - "Not found" counts if a witness, a recent success, is found before and after, and the search for a made-up message
//     does not list it. Otherwise an expired login, a wrong filter or a lagging index would repeat work.
//
// [Search] makes single requests. [Resolver] applies the rules, and shares its witnesses with the other
// replicas. Its Run method owns the goroutines, which save the witnesses and test the search while no message is in doubt.
//
// A message in doubt waits for the witness that was the latest success at its first search. Under traffic, an index
// that has reached that witness has also passed the work in doubt. An older success stands in only once the search has
// shown one as recent, because a deletion and a lagging index otherwise look alike.
//
// Each request waits for FORWARD_RATE and for the pause after a 429: see pacing.go.
//
// Under a rate, the requests of a search can be seconds apart, so a short outage could go unnoticed between them. The
// message is therefore searched for twice, and only two answers that agree count. Background tests use about a tenth of
// the rate at most, and give way to messages. TestSearchesUnderARateKeepGoodMessagesWaitingBriefly bounds how long
// other messages wait.
package search
