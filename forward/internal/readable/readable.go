// Package readable turns the body of a response into text, whatever its compression and character set.
// A Finder searches a body for a text, in the encodings that Decode knows.
package readable

import (
	"bytes"
	"io"
	"mime"
	"net/http"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/unicode"
)

// Decode returns a body as UTF-8, unpacked to at most limit bytes. What it cannot decode stays as it is.
func Decode(header http.Header, body []byte, limit int) []byte {
	unpacked := unpack(header.Get("Content-Encoding"), body, limit)

	decoder := charsetOf(header.Get("Content-Type"), unpacked).NewDecoder()
	text, err := decoder.Bytes(unpacked)
	if err != nil {
		return unpacked
	}
	return text
}

// unpack returns at most limit bytes of a compressed body's content, and any other body as it is.
func unpack(contentEncoding string, body []byte, limit int) []byte {
	content, isPacked := new(unpacker).open(contentEncoding, bytes.NewReader(body))
	if !isPacked {
		return body
	}

	// A long body was not read to its end. Unpacking then fails, but yields the beginning.
	unpacked, _ := io.ReadAll(io.LimitReader(content, int64(limit))) //nolint:errcheck // any part will do
	return unpacked
}

// charsetOf returns the character set of a body. The bytes count for more than the label, because servers add a default
// label to whatever the handler writes.
func charsetOf(contentType string, body []byte) encoding.Encoding {
	hasZeros := bytes.IndexByte(body, 0) >= 0 // binary, or UTF-16
	if utf8.Valid(body) && !hasZeros {
		return encoding.Nop
	}

	if declared := declaredCharset(contentType); declared != nil {
		return declared
	}

	isMultiByte := func(r rune) bool { return r >= utf8.RuneSelf && r != utf8.RuneError }
	isDamagedUTF8 := bytes.ContainsFunc(body, isMultiByte)
	if hasZeros || isDamagedUTF8 {
		return encoding.Nop
	}
	return charmap.Windows1252 // includes the letters of Latin-1
}

// declaredCharset returns the character set that a Content-Type names, or nil if that is UTF-8 or unknown.
func declaredCharset(contentType string) encoding.Encoding {
	_, parameters, _ := mime.ParseMediaType(contentType) //nolint:errcheck // a malformed type has no parameters
	declared, err := htmlindex.Get(parameters["charset"])
	if err != nil || declared == unicode.UTF8 {
		return nil
	}
	return declared
}
