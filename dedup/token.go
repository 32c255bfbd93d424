package dedup

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
)

// Token identifies one claim and its retries, so that a retry after a lost reply is not mistaken for a duplicate.
type Token [16]byte

// NewToken returns a random token, which neither a restart nor a cloned machine can repeat.
func NewToken() (token Token) {
	rand.Read(token[:]) // never fails, see crypto/rand
	return token
}

// holder returns the first bytes of the token, which identify the replica that made it.
func (t Token) holder() Holder { return Holder(t[:len(Holder{})]) }

// DeadID returns the dead-id of the token's attempt. It is a hash, so that a dead letter does not reveal the token.
func (t Token) DeadID() string { return t.deadID().String() }

// deadID returns the first bytes of the token's SHA-256.
func (t Token) deadID() deadID {
	sum := sha256.Sum256(t[:])
	return deadID(sum[:deadIDSize])
}

// Holder identifies a replica. Its tokens begin with it, so a record shows which replica holds the claim.
type Holder [4]byte

// NewHolder returns a random Holder.
func NewHolder() Holder { return NewToken().holder() }

// NamedHolder returns the same Holder for the same name.
func NamedHolder(name string) Holder {
	sum := sha256.Sum256([]byte(name))
	return Holder(sum[:])
}

// NewToken returns a token made of the holder and 96 random bits.
func (h Holder) NewToken() Token {
	token := NewToken()
	copy(token[:], h[:])
	return token
}

func (h Holder) String() string { return hex.EncodeToString(h[:]) }

// deadID links a dead letter to its record.
type deadID [8]byte

// NewDeadID returns a random dead-id of 16 hexadecimal digits.
func NewDeadID() string {
	var d deadID
	rand.Read(d[:])
	return d.String()
}

func (d deadID) String() string { return hex.EncodeToString(d[:]) }

// parseDeadID is the inverse of deadID.String. It returns false unless text is 16 lower-case hexadecimal digits.
func parseDeadID(text string) (deadID, bool) {
	if len(text) != hex.EncodedLen(deadIDSize) {
		return deadID{}, false
	}

	var parsed deadID
	_, err := hex.Decode(parsed[:], []byte(text))
	if err != nil || parsed.String() != text { // the decoder also accepts upper case
		return deadID{}, false
	}

	return parsed, true
}
