package id

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"
	"unicode"

	"github.com/cespare/xxhash/v2"
)

// ID identifies a message within one consumer. IDs are compared byte by byte.
type ID struct {
	// Source is the entry of DEDUP_ID_FROM that found the ID, or "" for the first. IDs from different sources never match.
	Source string
	Value  string
}

// Hash identifies a message by the SHA-256 of its exchange, routing key, type and body.
// Each part is prefixed with its length, so that different messages never produce the same input.
func Hash(e Envelope) ID {
	hash := sha256.New()
	var length [8]byte
	for _, part := range [][]byte{[]byte(e.Exchange), []byte(e.RoutingKey), []byte(e.Type), e.Body} {
		binary.BigEndian.PutUint64(length[:], uint64(len(part)))
		hash.Write(length[:])
		hash.Write(part)
	}
	return ID{Source: SourceHash, Value: hex.EncodeToString(hash.Sum(nil))}
}

// Check returns an error if value cannot be an ID.
func Check(value string) error {
	if IsBlank(value) {
		return fmt.Errorf("%q is not a message ID: empty and blank IDs count as missing", value)
	}
	return nil
}

// IsBlank reports whether value has only white space and NUL characters.
func IsBlank(value string) bool {
	return strings.TrimFunc(value, func(r rune) bool { return r == 0 || unicode.IsSpace(r) }) == ""
}

// IsZeroNumber reports whether a JSON number is zero. Zero is the value of an unset field, and as an ID it would turn
// different messages into duplicates. A publisher that really uses it must send it as a string.
func IsZeroNumber(number string) bool {
	digits, _, _ := strings.Cut(strings.ToLower(number), "e")
	return strings.Trim(digits, "-0.") == ""
}

// maxPlainID is the longest ID, in bytes, that appears unhashed in a key.
const maxPlainID = 200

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
	var from, hashed string
	if id.Source != "" {
		from = "%from="
	}
	if len(id.Value) > maxPlainID {
		sum := sha256.Sum256([]byte(id.Value))
		hashed, id.Value = "%sha256", hex.EncodeToString(sum[:])
	}
	escape := keyEscaper.Replace
	return escape(prefix) + ":" + escape(consumer) + from + escape(id.Source) + hashed + ":" + id.Value
}

// MarkerKey returns the n-th key that can hold a marker of the store. No record has such a key, because an escaped consumer
// cannot begin with "%m".
func MarkerKey(prefix string, n int) string {
	return keyEscaper.Replace(prefix) + ":%marker:" + strconv.Itoa(n)
}

// ConsumerBase returns what all keys of a consumer's records begin with.
func ConsumerBase(prefix, consumer string) string {
	return keyEscaper.Replace(prefix) + ":" + keyEscaper.Replace(consumer)
}

// MemoBase returns what the keys of a consumer's memos begin with. No record has such a key, because "%memo" is no marker of Key.
func MemoBase(prefix, consumer string) string { return ConsumerBase(prefix, consumer) + "%memo:" }

// InKey returns the ID in a key, in its hashed form if it is long. It returns false for a key of another prefix or consumer.
func InKey(key, prefix, consumer string) (value string, ok bool) {
	rest, ours := strings.CutPrefix(key, ConsumerBase(prefix, consumer))
	markers, value, found := strings.Cut(rest, ":")
	if ours && found && (markers == "" || markers == "%sha256" || strings.HasPrefix(markers, "%from=")) {
		return value, true
	}
	return "", false
}

var keyEscaper = strings.NewReplacer("%", "%25", ":", "%3A")

// Fingerprint detects that an ID was reused for a different body. It ignores headers, in which duplicates may differ.
// It guards against mistakes, not against an attacker.
type Fingerprint uint64

// FingerprintOf returns the low 48 bits of the body's xxHash64. That is enough to catch a reused ID, and keeps records small.
func FingerprintOf(body []byte) Fingerprint { return Fingerprint(xxhash.Sum64(body)) & (1<<48 - 1) }
