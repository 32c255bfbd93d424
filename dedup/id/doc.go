// Package id finds the ID of a message and derives the key and the fingerprint of its record.
//
// All three end up in stored records. Changing how one is derived hides duplicates of messages that an older version processed.
package id
