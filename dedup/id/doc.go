// Package id finds the ID of a message, and derives the key under which package dedup claims it.
//
// [Sources] lists where to look, as the setting DEDUP_ID_FROM does: message-id, correlation-id, header:NAME,
// json:/POINTER or hash. The first source that has a value gives the ID:
//
//	sources := id.ParseSources("message-id,json:/order")
//	if problems := sources.Problems(); len(problems) > 0 {
//		log.Fatal(problems)
//	}
//
//	message := id.Envelope{Body: []byte(`{"order": "A-17"}`)}
//	found, ok := sources.Identify(message)
//	if !ok {
//		log.Fatal("the message has no ID")
//	}
//
//	fmt.Println(found.Value)                     // A-17
//	fmt.Println(id.Key("shop", "orders", found)) // shop:orders%from=json%3A/order:A-17
//
// A + joins several places into one source, as in routing-key+json:/order. If you have the ID already, pass
// ID{Value: "A-17"} to [Key]. Key takes any value, so refuse first those for which [IsMissing] is true.
//
// # Contract
//
//   - Identify takes neither a blank value for an ID, nor a placeholder such as "undefined". Either would make duplicates
//     of different messages.
//   - IDs are compared byte by byte, and IDs from different sources never match. The key names every source but the
//     first, so a new first source changes the keys.
//   - Keys, fingerprints and kinds end up in stored records, so every version derives them in the same way. A change
//     would hide the duplicates of messages that an older version processed.
package id
