// Package id finds the ID of a message and derives the key, the fingerprint and the kind of its record.
//
// DEDUP_ID_FROM lists sources. A source is one place, such as a property, a header or a JSON field, or several places
// joined by +.
//
// ID, key, fingerprint and kind end up in stored records. Changing how any of them is derived hides duplicates of messages
// that an older version processed.
package id
