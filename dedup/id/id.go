package id

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"strings"
	"unicode"

	"github.com/cespare/xxhash/v2"
)

// ID identifies a message within one consumer. IDs are compared byte by byte.
type ID struct {
	// Source is the entry of DEDUP_ID_FROM that found the ID, or "" for the first. IDs from different sources never
	// match.
	Source string
	Value  string
}

// Hash identifies a message by the SHA-256 of its exchange, routing key, type and body.
// Each part is prefixed with its length, so that different messages never produce the same input.
func Hash(e Envelope) ID {
	parts := [][]byte{[]byte(e.Exchange), []byte(e.RoutingKey), []byte(e.Type), e.Body}

	hash := sha256.New()
	var length [8]byte
	for _, part := range parts {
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
	mantissa, _, _ := strings.Cut(strings.ToLower(number), "e")
	return strings.Trim(mantissa, "-0.") == ""
}

// Fingerprint detects that an ID was reused for a different body. It ignores headers, in which duplicates may differ.
// It guards against mistakes, not against an attacker.
type Fingerprint uint64

// FingerprintOf returns the low 48 bits of the body's xxHash64. That is enough to catch a reused ID, and keeps records
// small.
func FingerprintOf(body []byte) Fingerprint {
	const low48Bits = 1<<48 - 1
	return Fingerprint(xxhash.Sum64(body) & low48Bits)
}
