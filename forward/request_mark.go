package forward

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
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

	var onStack [128]byte // enough for the usual key
	sum := sha256.Sum256(append(onStack[:0], recordKey...))

	mark := append(onStack[:0], "ro"...)
	return string(hex.AppendEncode(mark, sum[:hashBytes]))
}

// SendsMark reports whether the URL, a header or the body of a request has {mark}.
func (c *Config) SendsMark() bool {
	inBody := usesPlaceholder(c.Template, "mark")
	return inBody || strings.Contains(c.URL, "{mark}") || strings.Contains(c.Headers, "{mark}")
}

// checkMark refuses a built request whose work a search for the mark could never find, and would therefore repeat.
func (p *post) checkMark() error {
	c := p.client
	isSearched := strings.Contains(c.config.LookupText, "{mark}") || slices.Contains(c.LookupPlaceholders(), "mark")
	if !isSearched || bytes.Contains(p.request.Body, []byte(Mark(p.request.RecordKey))) {
		return nil
	}

	inHeader := slices.ContainsFunc(p.headers.dynamic, func(header customHeader) bool {
		return slices.ContainsFunc(header.value, func(part templatePart) bool { return part.placeholder == "mark" })
	})
	if inHeader || strings.Contains(c.config.URL, "{mark}") {
		return nil
	}
	return errors.New("FORWARD_BODY: the body lacks the mark, so the search could not find the work: write $mark unchanged in every branch")
}
