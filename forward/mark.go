package forward

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"
)

// Mark returns the value of {mark} for the key of a message's record, or "" for a message without a record.
// No format escapes a mark, and no mark contains another. Applications store marks, so the formula must never change.
func Mark(recordKey string) string {
	const hashBytes = 12

	if recordKey == "" {
		return ""
	}

	sum := sha256.Sum256([]byte(recordKey))
	return "ro" + hex.EncodeToString(sum[:hashBytes])
}

// SendsMark reports whether the URL, a header or the body of a request has {mark}.
func (c *Config) SendsMark() bool {
	inBody := c.Template != nil && slices.Contains(c.Template.Placeholders(), "mark")
	return inBody || strings.Contains(c.URL, "{mark}") || strings.Contains(c.Headers, "{mark}")
}
