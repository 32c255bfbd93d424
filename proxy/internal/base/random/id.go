package random

import (
	"crypto/rand"
	"encoding/hex"
)

// ID returns 16 hexadecimal digits. Stored rows and the keys of test requests have room for that length.
func ID() string {
	var id [8]byte
	rand.Read(id[:])
	return hex.EncodeToString(id[:])
}
