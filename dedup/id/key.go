package id

import (
	"crypto/sha256"
	"encoding/hex"
	"strconv"
	"strings"
)

// maxPlainID is the longest ID, in bytes, that appears unhashed in a key.
const maxPlainID = 200

// The markers that can follow the consumer in a key. See Key.
const (
	fromMarker   = "%from="
	hashedMarker = "%sha256"
)

// Key returns the key of an ID's record. Different arguments give different keys, barring a SHA-256 collision:
//
//	key       = escaped(prefix) ":" escaped(consumer) [ from ] [ hashed ] ":" id
//	from      = "%from=" escaped(source)      ; a fallback source found the ID
//	hashed    = "%sha256"                     ; the ID is over 200 bytes long
//	id        = the ID's bytes, or, after %sha256, their SHA-256 in hex
//	escaped   = "%" written "%25" and ":" written "%3A", nothing else changed
//
// Escaped text contains neither a colon nor a marker. So the first two colons split the key, the first marker ends the
// consumer, and the ID may contain anything.
func Key(prefix, consumer string, id ID) string {
	var from string
	if id.Source != "" { // only a fallback source is named
		from = fromMarker
	}

	var hashed string
	value := id.Value
	if len(value) > maxPlainID {
		sum := sha256.Sum256([]byte(value))
		hashed = hashedMarker
		value = hex.EncodeToString(sum[:])
	}

	escape := keyEscaper.Replace
	return escape(prefix) + ":" + escape(consumer) + from + escape(id.Source) + hashed + ":" + value
}

// MarkerKey returns the n-th key that can hold a marker of the store. No record has such a key, because an escaped
// consumer cannot begin with "%m".
func MarkerKey(prefix string, n int) string {
	return keyEscaper.Replace(prefix) + ":%marker:" + strconv.Itoa(n)
}

// CheckInKey returns the n-th key that can list the replicas that remember successes, for the prefix of any other key.
func CheckInKey(sibling string, n int) string {
	escapedPrefix, _, _ := strings.Cut(sibling, ":")
	return escapedPrefix + ":%marker:replicas:" + strconv.Itoa(n)
}

// SendersKey returns the key that lists the replicas that may have requests of a consumer in flight.
func SendersKey(prefix, consumer string) string {
	return keyEscaper.Replace(prefix) + ":%marker:senders:" + keyEscaper.Replace(consumer)
}

// ConsumerBase returns what all keys of a consumer's records begin with.
func ConsumerBase(prefix, consumer string) string {
	return keyEscaper.Replace(prefix) + ":" + keyEscaper.Replace(consumer)
}

// MemoBase returns what the keys of a consumer's memos begin with. No record has such a key, because "%memo" is no
// marker of Key.
func MemoBase(prefix, consumer string) string { return ConsumerBase(prefix, consumer) + "%memo:" }

// InKey returns the ID in a key, in its hashed form if it is long. It returns false for a key of another prefix or
// consumer.
func InKey(key, prefix, consumer string) (value string, ok bool) {
	rest, hasBase := strings.CutPrefix(key, ConsumerBase(prefix, consumer))
	markers, value, hasID := strings.Cut(rest, ":")

	// Any other text before the colon belongs to a memo, or to a consumer with a longer name.
	validMarkers := markers == "" || markers == hashedMarker || strings.HasPrefix(markers, fromMarker)
	if !hasBase || !hasID || !validMarkers {
		return "", false
	}
	return value, true
}

var keyEscaper = strings.NewReplacer("%", "%25", ":", "%3A")
